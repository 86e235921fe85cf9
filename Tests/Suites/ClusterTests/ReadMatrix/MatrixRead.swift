import Foundation
import RialtoClient

/// A node's answer to a read.
struct Reported: Sendable {
  /// The answer, without the parts that differ between healthy nodes. A denial is an answer. Nil for a refusal.
  var answer: String?
  /// The cause of a refusal, or the words with which an answer says what it lacks.
  var caveat: String?
  /// The reader has warned that the node may be out of date. That excuses an old answer, but not every denial.
  var isStale = false
  /// It lacks details that a joiner gets from another member. That excuses nothing: the joiner is asked again.
  var lacksPeer = false

  private static let denial = "denied"
  var isDenial: Bool { answer == Self.denial }
  /// A full queue says nothing about the fault.
  var isCrowded: Bool {
    answer == nil && ["too many", "another backup"].contains { caveat?.lowercased().contains($0) == true }
  }

  static func answer(_ value: Any, lacking caveat: String? = nil) -> Reported {
    Reported(answer: "\(value)", caveat: caveat)
  }
  static func refused(_ cause: Any) -> Reported { Reported(caveat: "\(cause)") }

  static func denied(_ text: String = "") -> Reported {
    let gaps = ["history begins at", "begins later", "not kept", "has not fetched", "does not have that history"]
    return Reported(answer: denial, caveat: gaps.contains(where: text.contains) ? text : nil)
  }

  /// Lines of JSON without some members, at any depth. Other lines stay as they are.
  static func json(_ text: String, keeping isKept: (String) -> Bool) -> Reported {
    func show(_ value: Any) -> String {
      if let rows = value as? [Any] { return "[" + rows.map(show).joined(separator: ",") + "]" }
      guard let object = value as? [String: Any] else { return "\(value)" }
      return "{" + object.filter { isKept($0.key) }.map { "\($0):\(show($1))" }.sorted().joined(separator: ",") + "}"
    }
    let lines = text.split(separator: "\n").map { (try? JSONSerialization.jsonObject(with: Data($0.utf8))) ?? $0 }
    return .answer(show(lines))
  }
}

/// One row of the matrix of reads and faults: one kind of read.
struct MatrixRead: Sendable {
  enum Surface: CaseIterable { case query, command, route }

  /// What the read requires before it may answer "not found".
  enum Denial {
    case needsMajority
    /// A command that reads the tentative state.
    case needsWarning
    /// A tentative query, a query about the node's own copy of the log, or the lookup of an instrument.
    case needsNothing
  }

  let surface: Surface
  let name: String
  let denial: Denial
  private let body: @Sendable (MatrixNode) async throws -> Reported

  init(
    _ surface: Surface, _ name: String, _ denial: Denial = .needsMajority,
    _ body: @escaping @Sendable (MatrixNode) async throws -> Reported
  ) {
    (self.surface, self.name, self.denial, self.body) = (surface, name, denial, body)
  }

  /// A node without a fault is asked until it answers, because it may refuse on a busy machine. There, the members
  /// may also be too slow for a joiner.
  func ask(_ node: MatrixNode) async throws -> Reported {
    let deadline = ContinuousClock.now + .seconds(Patience.seconds / 2)
    while true {
      let reported = await askOnce(node)
      let isPassing =
        reported.isCrowded || node.fault == nil && (reported.caveat != nil || reported.isStale)
        || node.fault == .joinFromSnapshot && reported.lacksPeer
      guard isPassing, .now < deadline else { return reported }
      try await Task.sleep(for: .milliseconds(200))
    }
  }

  private func askOnce(_ node: MatrixNode) async -> Reported {
    do {
      return try await body(node)
    } catch ClientError.requestRefused(let refusal) {
      return [.notFound, .unknownSymbol].contains(refusal.cause) ? .denied(refusal.text) : .refused(refusal)
    } catch ClientError.refused(let refusal) {
      return .refused(refusal)
    } catch ClientError.void {
      return .denied()
    } catch let error as ClientError where error.isLoss {
      return .refused(error)
    } catch {
      // This equals the answer of no other node.
      return .answer("\(node.name) failed: \(error)")
    }
  }
}

extension [MatrixRead] {
  /// Asks many at once, because a read at a stalled node waits for seconds.
  ///
  /// More at once would open too many files: from about 1,350 on, Foundation's `Process.run` can crash.
  func ask(_ node: MatrixNode) async throws -> [String: Reported] {
    _ = try? await node.client()
    let parts = try await MatrixRead.Surface.allCases.concurrently { surface in
      try await filter { $0.surface == surface }.concurrently(width: surface == .query ? 32 : 12) {
        ($0.name, try await $0.ask(node))
      }
    }
    return Dictionary(parts.joined()) { first, _ in first }
  }
}

extension Array where Element: Sendable {
  /// The results come in any order.
  @discardableResult
  func concurrently<Value: Sendable>(
    width: Int = .max, _ body: @escaping @Sendable (Element) async throws -> Value
  ) async throws -> [Value] {
    try await withThrowingTaskGroup(of: Value.self) { group in
      var values: [Value] = []
      for (index, element) in enumerated() {
        if index >= width, let value = try await group.next() { values.append(value) }
        group.addTask { try await body(element) }
      }
      for try await value in group { values.append(value) }
      return values
    }
  }
}
