/// The answer to `Query.freshness`, in the bytes of a `record` answer: `1 · milliseconds`, or `2 · cause`.
package enum FreshnessAnswer: Equatable, Sendable, ByteMessage {
  /// How long a node waits for a majority before it answers.
  package static let waitMilliseconds: UInt64 = 2_000

  /// The client need not check again for this long, counted from its request.
  case current(forMilliseconds: UInt64)
  case stale(String)

  var cause: String? { if case .stale(let cause) = self { cause } else { nil } }

  package func write(to writer: inout ByteWriter) {
    switch self {
    case .current(let milliseconds): writer.writeKind(1, milliseconds)
    case .stale(let cause): writer.writeKind(2, cause.clipped(utf8Max: Limits.reasonBytesMax))
    }
  }

  package init(from reader: inout ByteReader) throws(CodecError) {
    switch try reader.readByte("freshness") {
    case 1: self = .current(forMilliseconds: try reader.readVarint("time", max: ClientLimits.waitMillisecondsMax))
    case 2: self = .stale(try reader.readText("cause", max: Limits.reasonBytesMax))
    case let kind: throw .unknown(field: "freshness", value: UInt64(kind))
    }
  }
}

extension RialtoClient {
  /// Returns why the node's answers may be stale, or nil if the node has everything that was final two seconds ago.
  ///
  /// A node that is partitioned or lagging still answers reads from the state that it has. So call this before a read
  /// on which you will act. A node that is unsure takes up to two seconds to answer.
  /// - Parameter askingMajority: if true, nil means that the node has everything that was final when the call began.
  public func staleness(askingMajority: Bool = false) async throws(ClientError) -> String? {
    try await freshness(askingMajority: askingMajority).cause
  }

  func freshness(askingMajority: Bool) async throws(ClientError) -> FreshnessAnswer {
    try await FreshnessAnswer(received: record(.freshness(asksMajority: askingMajority)))
  }
}

extension RequestRefusal {
  package static func unconfirmedAbsence(of item: String, because cause: String) -> RequestRefusal {
    RequestRefusal(.notReady, "the \(item) is unknown here, but may be final elsewhere; ask another node (\(cause))")
  }
}
