import EventLog
import Gossip
import Measuring
import Membership
import OrderBook
import Primitives
import RialtoClient
import Wire

/// The stages of `bench stages`, with the order flow in the input form of each stage. Times are nanoseconds of this
/// thread's CPU time.
struct StageWork {
  /// Batches between two releases of the undo log: one second of stamp time.
  private static let settledBatches = 100
  private static let misread = BenchFailure("the decoded entries differ from the encoded ones")

  let key = PipelineFlow.key
  let origin: Origin
  let entries: [ContiguousArray<Entry>]
  let encoded: [[UInt8]]
  let decoded: [EntryList]
  let batches: [Batch]
  /// Bodies of submit frames.
  let requests: [[UInt8]]
  var byteCount: Int { encoded.reduce(0) { $0 + $1.count } }
  var frameSizes: [Int] { batches.map { PeerMessage.batch($0.sealed).body.count + Frame.headerByteCount } }

  init(_ entries: [ContiguousArray<Entry>]) throws {
    origin = Origin(node: key.publicKey.nodeID, incarnation: 0)
    self.entries = entries
    encoded = Self.encoded(entries)
    decoded = try Self.decoded(encoded)
    guard decoded.elementsEqual(entries, by: { $0.elementsEqual($1) }) else { throw Self.misread }
    let sha = SHA256()
    var hash = Hash256.zero
    var sequence: UInt64 = 1
    var batches: [Batch] = []
    var requests: [[UInt8]] = []
    for (index, bytes) in encoded.enumerated() {
      hash = HashChain.link(previous: hash, bytes: bytes, sha)
      let list = decoded[index]
      let head = Head(sequence: sequence + UInt64(list.count) - 1, hash: hash)
      let message = HashChain.signedHead(cluster: .zero, origin: origin, view: 0, head: head)
      batches.append(
        Batch(
          origin: PipelineFlow.origin, firstSequence: sequence, entries: list, bytes: bytes, hash: hash, view: 0,
          signature: key.sign(message)))
      requests.append(Self.request(list, first: sequence))
      sequence += UInt64(list.count)
    }
    self.batches = batches
    self.requests = requests
  }

  private static func request(_ list: EntryList, first: UInt64) -> [UInt8] {
    let commands = list.compactMap(\.command)
    var writer = ByteWriter(reserving: 64 * commands.count)
    Request.submit(SubmitRequest(firstRequest: first, commands: commands)).write(to: &writer)
    return Array(writer.bytes.dropFirst(Frame.headerByteCount))
  }

  private static func encoded(_ entries: [ContiguousArray<Entry>]) -> [[UInt8]] {
    var encoded: [[UInt8]] = []
    encoded.reserveCapacity(entries.count)
    var sequence: UInt64 = 1
    for batch in entries {
      var builder = BatchBuilder(origin: PipelineFlow.origin, firstSequence: sequence)
      for entry in batch { builder.append(entry) }
      encoded.append(builder.canonicalBytes())
      sequence = builder.nextSequence
    }
    return encoded
  }

  private static func decoded(_ encoded: [[UInt8]]) throws -> [EntryList] {
    do {
      return try encoded.map { try $0.withReader { (reader) throws(CodecError) in try reader.readBatch().1 } }
    } catch {
      throw BenchFailure("a batch that was just encoded cannot be decoded: \(error)")
    }
  }

  // MARK: Stages

  func readRequests() throws -> UInt64 {
    var commands = 0
    let start = CPUTime.now()
    for body in requests {
      let request = try? body.withReader { (reader) throws(CodecError) in
        try Request.read(Request.Kind.submit.rawValue, &reader)
      }
      if case .submit(let submit) = request { commands += submit.engineCommands.count }
    }
    let time = CPUTime.now() - start
    guard commands == entries.reduce(0, { $0 + $1.count }) else { throw Self.misread }
    return time
  }

  func encode() -> UInt64 {
    let start = CPUTime.now()
    let again = Self.encoded(entries)
    let time = CPUTime.now() - start
    precondition(again.count == encoded.count, "every batch is encoded")
    return time
  }

  func hash() -> UInt64 {
    let sha = SHA256()
    var hash = Hash256.zero
    let time = CPUTime.of { for bytes in encoded { hash = HashChain.link(previous: hash, bytes: bytes, sha) } }
    precondition(hash == batches.last?.hash, "a chain has one value")
    return time
  }

  private func head(_ batch: Batch) -> [UInt8] {
    HashChain.signedHead(
      cluster: .zero, origin: origin, view: 0,
      head: Head(sequence: batch.lastSequence, hash: batch.hash))
  }

  func sign() -> UInt64 {
    CPUTime.of {
      for batch in batches { precondition(key.sign(head(batch)) == batch.signature, "Ed25519 is deterministic") }
    }
  }

  func verify() throws -> UInt64 {
    try CPUTime.of {
      for batch in batches where !key.isValid(batch.signature, of: head(batch), by: key.publicKey) {
        throw BenchFailure("a signature that was just made is not valid")
      }
    }
  }

  func decode() throws -> UInt64 {
    let start = CPUTime.now()
    let again = try Self.decoded(encoded)
    let time = CPUTime.now() - start
    guard again.count == decoded.count else { throw Self.misread }
    return time
  }

  /// The book as a replica runs it where nothing comes too late.
  func match() -> (match: UInt64, journal: UInt64, records: Int, restingOrders: Int, hash: Hash256) {
    var engine = MatchingEngine()
    var tape = EventTape()
    var match: UInt64 = 0
    var journal: UInt64 = 0
    var settled = engine.undoMark
    var records: UInt64 = 0
    for (number, batch) in batches.enumerated() {
      let start = CPUTime.now()
      batch.entries.withPacked { entries, count in
        for index in 0..<count {
          let entry = entries + index
          if entry.pointee.otherPlace == nil {
            engine.apply(entry, into: &tape)
          } else if case .command(let command) = batch.entries[index].payload {
            engine.apply(command, at: entry.pointee.entryDot, stamp: entry.pointee.entryStamp, into: &tape)
          }
        }
      }
      tape.removeAll()
      match += CPUTime.now() - start
      guard number % Self.settledBatches == 0 || number == batches.count - 1 else { continue }
      let mark = engine.undoMark
      records += mark - settled
      settled = mark
      journal += CPUTime.of { engine.settle(through: mark) }
    }
    return (match, journal, Int(records), engine.restingOrders, engine.bookHash())
  }

  /// Applies each batch, rolls it back, applies it again and hashes the book.
  func rollBack(expecting expected: Hash256) throws -> (rollback: UInt64, hashing: UInt64, fills: Int) {
    var engine = MatchingEngine()
    var tape = EventTape()
    var result: (rollback: UInt64, hashing: UInt64, fills: Int) = (0, 0, 0)
    var hash = Hash256.zero
    for (number, batch) in batches.enumerated() {
      let (undoMark, tapeMark) = (engine.undoMark, tape.end)
      Self.apply(batch, &engine, &tape)
      let start = CPUTime.now()
      engine.rollback(to: undoMark)
      tape.truncate(to: tapeMark)
      Self.apply(batch, &engine, &tape)
      let applied = CPUTime.now()
      hash = engine.bookHash()
      result.hashing += CPUTime.now() - applied
      result.rollback += applied - start
      for case .filled in tape.run(from: tape.start, to: tape.end) { result.fills += 1 }
      tape.removeAll()
      if number % Self.settledBatches == 0 { engine.settle(through: engine.undoMark) }
    }
    guard hash == expected else { throw BenchFailure("stage 'rollback' ends with another book: \(hash)") }
    return result
  }

  private static func apply(_ batch: Batch, _ engine: inout MatchingEngine, _ tape: inout EventTape) {
    var dot = Dot(origin: PipelineFlow.origin, sequence: batch.firstSequence)
    for entry in batch.entries {
      if let command = entry.command { engine.apply(command, at: dot, stamp: entry.stamp, into: &tape) }
      dot = Dot(origin: dot.origin, sequence: dot.sequence + 1)
    }
  }
}

extension Entry {
  var command: EngineCommand? { if case .command(let command) = payload { command } else { nil } }
}
