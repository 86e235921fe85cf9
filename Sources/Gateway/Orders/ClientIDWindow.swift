/// Tells whether the book still remembers the client order id of a request, had the request arrived before.
///
/// All accounts share one table of ids, and heavy traffic evicts ids early. The book would take a resent order for a
/// new one then. Belongs to the gateway's event loop.
final class ClientIDWindow: @unchecked Sendable {
  /// No cluster fills the table faster. It is twice the highest throughput that was measured.
  private static let idsPerMillisecondMax: UInt64 = 1_000
  private static let renewalMilliseconds: Int64 = 500
  /// A reading counts as current until this part of the table may have changed.
  private static let currentPart: UInt64 = 50
  /// The node counts whole seconds, a client's clock may be one ahead, and the order has yet to reach the book.
  static let marginMilliseconds: UInt64 = 3_000

  /// The node's report of the table.
  struct Reading: Sendable {
    /// By `Uptime.milliseconds`.
    let askedMilliseconds: Int64
    let count: UInt64
    let countMax: UInt64
    /// Every younger id is in the table.
    let seconds: UInt64
    /// As in `NodeStatus`.
    let historySinceMilliseconds: UInt64

    func covers(age: UInt64) -> Bool { age + ClientIDWindow.marginMilliseconds < seconds * 1_000 }
  }

  private let sessions: AccountSessions
  private let tasks: LoopTasks
  private var reading: Reading?
  /// When the next renewal is due; never while one is in flight.
  private var dueMilliseconds: Int64 = 0

  init(_ sessions: AccountSessions, _ tasks: LoopTasks) { (self.sessions, self.tasks) = (sessions, tasks) }

  /// - Parameter sent: by this machine's clock, in milliseconds since 1970.
  static func age(ofRequestAt sent: UInt64) -> UInt64 {
    let now = NodeClock.machineMilliseconds
    return now - min(now, sent)
  }

  /// Answers without waiting. While orders arrive, it renews its reading in the background.
  /// - Parameter account: whose lane renews the reading; nil renews none.
  /// - Returns: false if only the node can tell.
  func surelyCovers(age: UInt64, of account: AccountID?) -> Bool {
    let now = Uptime.milliseconds
    if now >= dueMilliseconds, let account { renew(as: account) }
    if age < (reading?.countMax ?? UInt64(Limits.clientOrderIDsMax)) / Self.idsPerMillisecondMax { return true }
    guard let reading, reading.covers(age: age) else { return false }
    let added = UInt64(now - reading.askedMilliseconds + 1) * Self.idsPerMillisecondMax
    return reading.count + added < reading.countMax || added <= reading.countMax / Self.currentPart
  }

  private func renew(as account: AccountID) {
    dueMilliseconds = .max
    tasks.run { [self] _ in
      _ = try? await read(as: account)
      dueMilliseconds = Uptime.milliseconds + Self.renewalMilliseconds
    }
  }

  func read(as account: AccountID, isolation: isolated (any Actor)? = #isolation) async throws(APIError) -> Reading {
    let asked = Uptime.milliseconds
    let new = try await sessions.ask(account) { client in
      let history = try await client.briefStatus().history
      // A node without a sound book reports none of these, and so covers no request.
      return Reading(
        askedMilliseconds: asked, count: history.clientOrderIDs ?? 0,
        countMax: history.clientOrderIDsMax ?? UInt64(Limits.clientOrderIDsMax),
        seconds: history.clientOrderIDSeconds ?? 0, historySinceMilliseconds: history.historySinceMilliseconds ?? .max)
    }
    if asked >= reading?.askedMilliseconds ?? 0 { reading = new }
    return new
  }
}
