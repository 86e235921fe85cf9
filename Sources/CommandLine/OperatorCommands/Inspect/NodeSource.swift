import CommandSupport
import EventLog
import Inspect
import RialtoClient

/// A replica to compare or inspect that is a running node, queried over the client protocol.
package struct NodeSource: ReplicaSource {
  package let client: RialtoClient
  package let address: Address

  package init(client: RialtoClient, address: Address) {
    self.client = client
    self.address = address
  }

  /// A busy node needs many seconds to copy a large book. The connection itself notices a node that falls silent.
  private static let answerMilliseconds: Int64 = 120_000

  init(connectingTo address: Address) async throws(ClientError) {
    let client = try await NodeConnector.connect(to: address, requestTimeoutMilliseconds: Self.answerMilliseconds)
    self.init(client: client, address: address)
  }

  package var label: String { client.welcome.nodeName }
  package var isStored: Bool { false }

  package func ask(_ query: ComparisonQuery) async throws -> Answer {
    do {
      return try await client.ask(replica: query)
    } catch let error as CodecError {
      throw SearchError("\(label) gave an answer that this version does not understand: \(error)")
    } catch ClientError.requestRefused(let refusal) where refusal.cause == .unsupported {
      return .unavailable("\(label) cannot answer: \(refusal.text)")
    } catch let error as ClientError {
      throw explained(error)
    }
  }

  /// As `ask`, for an answer that a command cannot do without.
  func require(_ query: ComparisonQuery) async throws -> Answer {
    let answer = try await ask(query)
    if case .unavailable(let reason) = answer { throw CommandError(reason) }
    return answer
  }

  /// Longest part of a log that is fetched for a comparison with a directory that lacks it.
  private static let laterBytesMax = 256 << 20

  /// The batches of every log after what is held elsewhere, each origin's in order.
  /// - Throws: `CommandError` if that is too much, or is not kept any more.
  func log(after held: VersionVector) async throws -> [SealedBatch] {
    var batches: [SealedBatch] = []
    var bytes = 0
    for (index, last) in try await client.statusWithAllLogs().vector.enumerated() {
      let origin = OriginIndex(UInt32(index))
      try await client.eachBatch(of: origin, from: held[origin] + 1, through: last) { batch in
        bytes += batch.bytes.count
        guard bytes <= Self.laterBytesMax else {
          throw CommandError("more than \(Self.laterBytesMax >> 20) MiB of the log would have to be fetched")
        }
        batches.append(batch)
      }
    }
    return batches
  }

  func findings() async throws -> [NodeFinding] {
    do {
      return try await client.findings()
    } catch {
      throw explained(error)
    }
  }

  /// Treats a disconnect during a comparison as transient.
  private func explained(_ error: ClientError) -> any Error {
    switch error {
    case .timedOut(let milliseconds):
      CommandError(
        "\(label) gave no answer within \(milliseconds / 1_000) s", advice: "try again when the node is less busy")
    case .connectionLost, .goodbye, .closed:
      CommandError(
        "\(label) closed the connection during the comparison",
        advice: "A node does that while it rebuilds its book or tables: try again in a second.")
    case .connectFailed, .connectTimedOut, .refused, .requestRefused, .void, .protocolViolation, .tooManyWaiting,
      .cancelled:
      error
    }
  }
}

extension RialtoClient {
  /// Whether an entry is in the node's log. Its disk may still lack the entry, or have a void one.
  func holds(_ dot: Dot) async throws -> Bool {
    try await log(of: dot.origin, from: Query.endOfLog, through: Query.endOfLog).held >= dot.sequence
  }

  /// Throws unless a majority confirms that no final entry has this id.
  func confirmAbsence(of dot: Dot) async throws {
    if try await !holds(dot), let cause = try await doubt(askingMajority: true) {
      throw CommandError.unconfirmedAbsence(of: "entry \(dot)", because: cause)
    }
    guard try await holds(dot) else { return }
    throw CommandError(
      "the disk of \(welcome.nodeName) does not have entry \(dot) yet", advice: "retry, or ask another node")
  }

  /// Reads a part of a log, as far as the node has it.
  func eachBatch(
    of origin: OriginIndex, from first: UInt64, through last: UInt64, _ body: (SealedBatch) throws -> Void
  ) async throws {
    var next = first
    while next <= last {
      let batches = try await log(of: origin, from: next, through: last).batches
      if batches.isEmpty { return }
      for batch in batches {
        let header = try BatchHeader(canonicalBytes: batch.bytes)
        guard header.lastSequence >= next else {
          throw CommandError("the batches of \(welcome.nodeName) are out of order")
        }
        next = header.lastSequence + 1
        try body(batch.sealed)
      }
    }
  }

  package func ask(replica query: ComparisonQuery) async throws -> Answer {
    try Answer(bytes: try await record(.comparison(query.bytes)))
  }
}

extension LoggedBatch {
  var sealed: SealedBatch { SealedBatch(bytes: bytes, view: view, signature: signature) }

  /// - Throws: it is no batch. Its chain is not known here.
  func decoded() throws(CodecError) -> Batch { try Batch.decode(sealed, previous: .zero, SHA256()) }
}
