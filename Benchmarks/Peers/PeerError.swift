/// Why another system cannot be measured, and what can be done about it.
public struct PeerError: Error, Hashable, CustomStringConvertible {
  public let description: String
  public init(_ description: String) { self.description = description }
}

/// A replicated system that Rialto is compared with: three members on this machine, and a connection to one of them.
///
/// Not bound to a thread, and used from one at a time. A call that waits for the system blocks its thread.
public protocol PeerSystem: AnyObject, Sendable {
  /// With its version and what matters of its settings.
  var title: String { get }
  /// How it is talked to, in a few words.
  var clientTitle: String { get }

  /// Its processes, while they run.
  var pids: [Int32] { get }

  /// Starts the members, waits until they have a leader and take writes, and connects to the leader.
  /// - Throws: `PeerError`, or `CancellationError` if the task was cancelled; `stop` cleans up in any case.
  func start() async throws

  /// Writes one value and waits until a majority has it on disk.
  func write(_ value: [UInt8]) throws

  /// Writes a value again and again, with as many unanswered as `window` says, in whatever way it takes most of them.
  /// - Parameter shouldContinue: asked before more are sent.
  /// - Returns: how many, once a majority has them all.
  func write(_ value: [UInt8], window: Int, while shouldContinue: () -> Bool) throws -> Int

  /// A round trip that the other side answers by itself: what client, socket and protocol cost.
  func ping() throws

  /// Ends every process that was started. May be called again.
  func stop()
}

/// A system that takes a steady load: it answers every write, and the client sends more without waiting for that.
public protocol SteadyPeer: PeerSystem {
  /// The socket on which answers come, while it runs.
  var descriptor: Int32 { get }

  /// Sends a value once for each of these numbers, at once. The numbers of a load ascend.
  func send(_ value: [UInt8], numbers: Range<Int>) throws

  /// Reads the answers that have come, without waiting for more.
  func receive(_ answer: (_ numbers: Range<Int>, _ isStored: Bool) -> Void) throws
}

extension PeerSystem {
  /// How many members.
  public static var memberCount: Int { 3 }

  /// Asks until it works.
  /// - Throws: `PeerError` that tells what `what` failed with last.
  static func retry<Value>(_ what: String, seconds: Int = 30, _ body: () throws -> Value) async throws -> Value {
    let deadline = ContinuousClock.now + .seconds(seconds)
    while true {
      do {
        return try body()
      } catch let error as PeerError {
        guard ContinuousClock.now < deadline else { throw PeerError("\(what): not after \(seconds) s; \(error)") }
      }
      try await Task.sleep(for: .milliseconds(100))
    }
  }
}
