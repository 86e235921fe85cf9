import Primitives

/// Consecutive entries of one origin's log, which are written, hashed and signed as a unit.
///
/// A batch is immutable and shared: the log, every peer's queue and the sequencer refer to one copy. All its timestamps
/// fall within the same second, so a batch never straddles a checkpoint boundary.
public final class Batch: Sendable {
  public let origin: OriginIndex
  public let firstSequence: UInt64
  public let lastSequence: UInt64
  public let entries: EntryList
  /// Canonical bytes: what is hashed, stored and sent.
  public let bytes: [UInt8]
  /// The chain hash up to and including this batch.
  public let hash: Hash256
  public let view: UInt64
  /// Over the head that this batch makes; speaks for the whole chain before it.
  public let signature: Signature

  public init(
    origin: OriginIndex, firstSequence: UInt64, entries: EntryList, bytes: [UInt8], hash: Hash256,
    view: UInt64, signature: Signature
  ) {
    precondition(!entries.isEmpty, "a batch holds at least one entry")
    self.origin = origin
    self.firstSequence = firstSequence
    lastSequence = firstSequence + UInt64(entries.count) - 1
    self.entries = entries
    self.bytes = bytes
    self.hash = hash
    self.view = view
    self.signature = signature
  }

  public var firstStamp: Stamp { entries.stamp(at: 0) }
  public var lastStamp: Stamp { entries.stamp(at: entries.count - 1) }
  public var firstKey: OrderKey { OrderKey(stamp: firstStamp, origin: origin) }
  public var lastKey: OrderKey { OrderKey(stamp: lastStamp, origin: origin) }
  public var head: Head { Head(sequence: lastSequence, hash: hash) }

  package func entry(at sequence: UInt64) -> Entry? {
    firstSequence <= sequence && sequence <= lastSequence ? entries[Int(sequence - firstSequence)] : nil
  }

  /// The batch as it travels and as it is kept: `SealedBatch` with these fields.
  public var sealed: SealedBatch { SealedBatch(bytes: bytes, view: view, signature: signature) }
}

/// A signed batch in its encoded form, whose entries have not been decoded yet.
///
/// ```
/// view varint, signature 64 bytes, length varint, canonical bytes
/// ```
public struct SealedBatch: Hashable, Sendable, ByteCodable {
  public let bytes: [UInt8]
  public let view: UInt64
  public let signature: Signature

  public init(bytes: [UInt8], view: UInt64, signature: Signature) {
    self.bytes = bytes
    self.view = view
    self.signature = signature
  }

  public func write(to writer: inout ByteWriter) {
    writer.writeVarint(view)
    signature.write(to: &writer)
    writer.writePrefixed(bytes)
  }

  public init(from reader: inout ByteReader) throws(CodecError) {
    view = try reader.readVarint("view")
    signature = try reader.readSignature()
    bytes = try reader.readPrefixed("batch", max: Limits.batchBytesMax)
  }
}

/// The end of an origin's log: its last sequence number, and the hash of the chain up to that entry.
public struct Head: Hashable, Sendable {
  public var sequence: UInt64
  public var hash: Hash256
  public init(sequence: UInt64, hash: Hash256) {
    self.sequence = sequence
    self.hash = hash
  }
}

/// Defines the hash chains of a cluster's logs: their initial values, their links, and the bytes that are signed for a
/// head.
public enum HashChain {
  /// `SHA-256("rialto.chain.1" ‖ cluster id ‖ node id ‖ incarnation u32)`.
  public static func start(cluster: Hash256, origin: Origin, _ sha: SHA256) -> Hash256 {
    var writer = ByteWriter(signing: "rialto.chain.1", cluster: cluster, reserving: 96)
    writer.write(origin.node.hash)
    writer.writeFixed(origin.incarnation)
    return sha.hash(writer.bytes)
  }

  private static let linkTag = Array("rialto.batch.1".utf8)

  /// `SHA-256("rialto.batch.1" ‖ previous hash ‖ canonical bytes)`. Each prefix is linked first, by itself.
  public static func link(previous: Hash256, bytes: [UInt8], _ sha: SHA256) -> Hash256 {
    guard let (prefix, rest) = splitPrefix(bytes) else { return link(previous, bytes, sha) }
    let linked = link(previous, prefix, sha)
    guard prefix[0] == ProtectionPrefix.replacementsMark, let (second, body) = splitPrefix(rest) else {
      return link(linked, rest, sha)
    }
    return link(link(linked, second, sha), body, sha)
  }

  private static func link(_ previous: Hash256, _ bytes: [UInt8], _ sha: SHA256) -> Hash256 {
    sha.begin()
    sha.update(linkTag)
    sha.update(previous)
    sha.update(bytes)
    return sha.finish()
  }

  /// `"rialto.head.1" ‖ cluster id ‖ node id ‖ incarnation u32 ‖ view u64 ‖ sequence u64 ‖ hash`.
  public static func signedHead(cluster: Hash256, origin: Origin, view: UInt64, head: Head) -> [UInt8] {
    var writer = ByteWriter(signing: "rialto.head.1", cluster: cluster, reserving: 160)
    writer.write(origin.node.hash)
    writer.writeFixed(origin.incarnation)
    writer.writeFixed(view)
    writer.writeFixed(head.sequence)
    writer.write(head.hash)
    return writer.bytes
  }
}

/// The position of a batch, or of consecutive batches, in an origin's log, with the chain hash at its end.
public struct LogPosition: Hashable, Sendable, ByteRecord {
  public var origin: OriginIndex
  public var firstSequence: UInt64
  public var lastSequence: UInt64
  /// In the run; or kept ones after the place from which they were to be counted, up to and with this one.
  public var batches: UInt64
  /// Chain hash up to here: the stored one or, on request, one computed from the stored bytes.
  public var hash: Hash256

  public init(origin: OriginIndex, firstSequence: UInt64, lastSequence: UInt64, batches: UInt64, hash: Hash256) {
    (self.origin, self.firstSequence, self.lastSequence) = (origin, firstSequence, lastSequence)
    (self.batches, self.hash) = (batches, hash)
  }

  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(
      origin: field(\.origin), firstSequence: field(\.firstSequence), lastSequence: field(\.lastSequence),
      batches: field(\.batches), hash: field(\.hash))
  }
}
