/// A fault to inject into a node of a demo cluster. Any other node refuses it with `notADemo`.
///
/// | kind u8 | fault | fields |
/// |---|---|---|
/// | 1 | links | list of (node id 32 bytes · direction u8), at most `Limits.membersMax` |
/// | 2 | corrupt | what u8 (`Corruption`) · seed varint |
/// | 3 | pause | milliseconds varint |
///
/// A partition lasts until the next `links` fault replaces it, or until the node stops. The node has to detect injected
/// corruption by itself.
public enum InjectedFault: Hashable, Sendable, ByteCodable {
  /// Partitions this node from the listed nodes. An empty list heals the partition.
  case links([CutLink])
  /// Corrupts the node's state. The seed selects where.
  case corrupt(Corruption, seed: UInt64)
  /// Delays repairs for this long, at most ten minutes, so that the corruption can be inspected. 0 ends the delay.
  case pause(milliseconds: UInt64)

  public func write(to writer: inout ByteWriter) {
    switch self {
    case .links(let cuts): writer.writeKind(1, cuts)
    case .corrupt(let kind, let seed): writer.writeKind(2, kind, seed)
    case .pause(let milliseconds): writer.writeKind(3, milliseconds)
    }
  }

  public init(from reader: inout ByteReader) throws(CodecError) {
    switch try reader.readByte("fault kind") {
    case 1: self = .links(try reader.readList("cut links", max: Limits.membersMax))
    case 2: self = try reader.readFields(InjectedFault.corrupt)
    case 3: self = try reader.readFields(InjectedFault.pause)
    case let kind: throw .unknown(field: "fault kind", value: UInt64(kind))
    }
  }
}

/// A kind of damage that can be injected into a node of a demo cluster.
public enum Corruption: UInt8, Hashable, Sendable, CaseIterable, ByteCodable {
  /// Flips a bit of the book in memory: in an order's open or filled quantity, or in a level's total.
  case bitflipBook = 1
  /// Flips a bit in a stored batch.
  case bitflipLog = 2
  /// Deletes the row of a stored batch.
  case dropEntry = 3
  /// Changes the price or quantity of an order in a stored batch. The batch's hash is updated, but not signed.
  case alterEntry = 4
  /// Signs and sends two versions of the next batch that has a limit order.
  case equivocate = 5
  /// Omits the next final fill from everything that is derived from fills.
  case skipFill = 6
  /// Flips a bit of a free balance in memory.
  case bitflipBalance = 7

  /// The name as users type it, such as `bitflip-book`.
  public var name: String { spelled }
}

extension RawRepresentable<UInt8> {
  /// The name of a case in lower-case words.
  var spelled: String { "\(self)".reduce(into: "") { $0 += $1.isUppercase ? "-" + $1.lowercased() : String($1) } }
}

/// A link that an injected partition blocks: the node at the other end, and the direction.
public struct CutLink: Hashable, Sendable, ByteRecord {
  public enum Direction: UInt8, Hashable, Sendable, CaseIterable, ByteCodable {
    /// Messages from the other node are lost. That node still hears this node, until this node closes the idle
    /// connection.
    case inbound = 0
    /// Neither hears the other, and no connection can be made.
    case both = 1
  }
  public var node: NodeID
  public var direction: Direction
  public init(node: NodeID, direction: Direction) {
    self.node = node
    self.direction = direction
  }

  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(node: field(\.node), direction: field(\.direction))
  }
}
