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
  /// From which other nodes this one is cut off; none ends it.
  case links([CutLink])
  /// Damages the node; the seed says where.
  case corrupt(Corruption, seed: UInt64)
  /// Leaves damage as it is for so long, ten minutes at most, so that others can look at it; 0 ends it.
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
  /// A bit of the book in memory flips: an order's open or filled quantity, or a level's sum.
  case bitflipBook = 1
  /// A bit of a stored batch's bytes flips.
  case bitflipLog = 2
  /// The row of a stored batch is deleted.
  case dropEntry = 3
  /// An order in a stored batch gets another price or quantity, and the batch its new hash, but no signature.
  case alterEntry = 4
  /// The next batch with a limit order is signed and sent in two versions.
  case equivocate = 5
  /// The next final fill is left out of everything that follows from it.
  case skipFill = 6
  /// A bit of a free balance in memory flips.
  case bitflipBalance = 7

  /// As a person writes it: `bitflip-book`.
  public var name: String { spelled }
}

extension RawRepresentable<UInt8> {
  /// The name of a case in lower-case words.
  var spelled: String { "\(self)".reduce(into: "") { $0 += $1.isUppercase ? "-" + $1.lowercased() : String($1) } }
}

/// A link that an injected partition blocks: the node at the other end, and the direction.
public struct CutLink: Hashable, Sendable, ByteRecord {
  public enum Direction: UInt8, Hashable, Sendable, CaseIterable, ByteCodable {
    /// Its messages are lost. It still hears this node, until this one gives up a connection on which nothing comes.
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
