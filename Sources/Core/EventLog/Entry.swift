import OrderBook
import Primitives

/// An immutable record in one origin's log.
///
/// Its sequence number is its position in the log. Origin and sequence number together form the entry id (`Dot`).
public struct Entry: Hashable, Sendable {
  public var stamp: Stamp
  @usableFromInline package var payload: Payload
  /// The admin who has sent its command. All entries of a batch have the same one.
  package var author: Author?

  @usableFromInline package init(stamp: Stamp, payload: Payload) {
    self.stamp = stamp
    self.payload = payload
  }

  package init(stamp: Stamp, payload: Payload, author: Author?) {
    (self.stamp, self.payload, self.author) = (stamp, payload, author)
  }

  /// Whether it gets a number as an `AdminEntry`. A payment without an author is its account's own.
  /// - Parameter adoption: `MatchingEngine.quotasSince`.
  package func isOfAdmin(after adoption: Stamp?) -> Bool {
    guard let adoption, adoption < stamp, payload.takesAuthor else { return false }
    guard case .command(.transfer(let transfer)) = payload else { return true }
    return author != nil || transfer.idOwner == nil
  }
}

@usableFromInline package enum Payload: Hashable, Sendable {
  case command(EngineCommand)
  /// A fill that this origin's replica derived: never input, always compared with the reader's own derivation.
  case fill(FillAttestation)
  case checkpoint(CheckpointAttestation)
}

/// A log record of a final fill, published by the node that logged the taker's order.
public struct FillAttestation: Hashable, Sendable {
  public var maker: Dot
  public var taker: Dot
  public var priceTicks: Int64
  public var quantityLots: Int64
  @inlinable public init(maker: Dot, taker: Dot, priceTicks: Int64, quantityLots: Int64) {
    self.maker = maker
    self.taker = taker
    self.priceTicks = priceTicks
    self.quantityLots = quantityLots
  }
}

/// A log record in which a member states the checkpoint that it computed at the end of a second of cluster time.
public struct CheckpointAttestation: Hashable, Sendable, ByteCodable {
  /// Boundary in seconds since 1970.
  public var number: UInt64
  /// Fills since the beginning of the log.
  public var fills: UInt64
  public var bookHash: Hash256
  /// Chains all checkpoints before it.
  public var checkpointHash: Hash256
  public init(number: UInt64, fills: UInt64, bookHash: Hash256, checkpointHash: Hash256) {
    self.number = number
    self.fills = fills
    self.bookHash = bookHash
    self.checkpointHash = checkpointHash
  }

  public func write(to writer: inout ByteWriter) { writer.writeFields(number, fills, bookHash, checkpointHash) }

  public init(from reader: inout ByteReader) throws(CodecError) {
    try self.init(
      number: reader.readVarint("checkpoint number"), fills: reader.readVarint("checkpoint fills"),
      bookHash: reader.readHash("book hash"), checkpointHash: reader.readHash("checkpoint hash"))
  }
}
