import Primitives

/// A member's signed announcement of the address on which it listens. The record from its newest start wins.
public struct AddressRecord: Equatable, Sendable, ByteRecord {
  public let origin: OriginIndex
  /// Wall-clock milliseconds at which the member started.
  public let bootMilliseconds: UInt64
  /// `host:port`.
  public let address: String
  public let signature: Signature

  public init(origin: OriginIndex, bootMilliseconds: UInt64, address: String, signature: Signature) {
    self.origin = origin
    self.bootMilliseconds = bootMilliseconds
    self.address = address
    self.signature = signature
  }

  public init(
    origin: OriginIndex, bootMilliseconds: UInt64, address: String, cluster: Hash256, signatures: any Signatures
  ) {
    let message = Self.signedBytes(
      cluster: cluster, origin: origin, bootMilliseconds: bootMilliseconds, address: address)
    self.init(
      origin: origin, bootMilliseconds: bootMilliseconds, address: address, signature: signatures.sign(message))
  }

  /// `"rialto.address.1" ‖ cluster id ‖ origin u32 ‖ boot u64 ‖ address`.
  private static func signedBytes(
    cluster: Hash256, origin: OriginIndex, bootMilliseconds: UInt64, address: String
  ) -> [UInt8] {
    var writer = ByteWriter(signing: "rialto.address.1", cluster: cluster)
    writer.writeFixed(origin.value)
    writer.writeFixed(bootMilliseconds)
    writer.write(Array(address.utf8))
    return writer.bytes
  }

  public func isValid(cluster: Hash256, key: PublicKey, signatures: any Signatures) -> Bool {
    let message = Self.signedBytes(
      cluster: cluster, origin: origin, bootMilliseconds: bootMilliseconds, address: address)
    return signatures.isValid(signature, of: message, by: key)
  }

  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(
      origin: field(\.origin), bootMilliseconds: field(\.bootMilliseconds),
      address: field.text(\.address, "address", max: Limits.addressBytesMax), signature: field(\.signature))
  }
}

/// The last known listening addresses of the members.
///
/// A member that listens on all of its host's addresses appears under a different address from each network, and under
/// loopback from its own host. Each address is a separate record, and all records from the member's newest start are
/// kept.
public struct AddressBook: Sendable {
  /// The limit per member.
  public static let addressesMax = 4

  /// Ascending by origin; those of one origin in the order in which they came.
  public private(set) var all: [AddressRecord] = []
  /// The reach of each record in `all`. Every new link is sent the whole address book, and parsing an address is slow.
  private var reaches: [HostReach] = []

  /// Where this node itself is reached: its own address, if it has one for everybody, then those that links have shown.
  public private(set) var own: [String] = []
  /// Under which its records are signed; a later number replaces them everywhere.
  public private(set) var ownMilliseconds: UInt64 = 0

  /// - Parameters:
  ///   - own: the address that this node advertises to all peers; empty if it must be learnt from the links.
  ///   - bootMilliseconds: wall-clock time at which this node started.
  public init(own: String = "", bootMilliseconds: UInt64 = 0) {
    if !own.isEmpty { self.own = [own] }
    ownMilliseconds = bootMilliseconds
  }

  /// A link has shown an address of this node.
  /// - Returns: false if that was known.
  public mutating func addOwn(_ address: String) -> Bool {
    guard !address.isEmpty, !own.contains(address) else { return false }
    if own.count == Self.addressesMax {
      // The host has another address now. A newer set withdraws the oldest one everywhere.
      own.removeFirst()
      ownMilliseconds += 1
    }
    own.append(address)
    return true
  }

  /// Makes this node's next address record newer than the given time.
  public mutating func outdo(_ milliseconds: UInt64) { ownMilliseconds = max(ownMilliseconds, milliseconds + 1) }

  /// The one that came first.
  public subscript(_ origin: OriginIndex) -> AddressRecord? { records(of: origin).first }

  public func records(of origin: OriginIndex) -> [AddressRecord] {
    Array(all[all.leadingCount { $0.origin < origin }...].prefix { $0.origin == origin })
  }

  /// The records that the other side of a link can dial.
  package func records(leadingOnSameHost isSameHost: Bool) -> [AddressRecord] {
    all.indices.filter { all[$0].leads(reaches[$0], onSameHost: isSameHost) }.map { all[$0] }
  }

  /// The address at which a reader reaches a member best; nil if none of them leads there.
  /// - Parameter isSameHost: whether the reader is on this node's host.
  public func address(of origin: OriginIndex, onSameHost isSameHost: Bool) -> String? {
    let usable = records(of: origin).filter { $0.leads(onSameHost: isSameHost) }
    return (usable.first { isSameHost && $0.reach == .sameHost } ?? usable.first)?.address
  }

  public func isNews(_ record: AddressRecord) -> Bool {
    let known = records(of: record.origin)
    guard let first = known.first, record.bootMilliseconds == first.bootMilliseconds else {
      return known.first.map { record.bootMilliseconds > $0.bootMilliseconds } ?? true
    }
    return known.count < Self.addressesMax && !known.contains { $0.address == record.address }
  }

  /// Takes a record whose signature was checked. One of another start replaces those that are there.
  public mutating func insert(_ record: AddressRecord) {
    remove {
      $0.origin == record.origin && ($0.bootMilliseconds != record.bootMilliseconds || $0.address == record.address)
    }
    let place = all.leadingCount { $0.origin <= record.origin }
    all.insert(record, at: place)
    reaches.insert(record.reach, at: place)
  }

  public mutating func remove(_ origin: OriginIndex) { remove { $0.origin == origin } }

  private mutating func remove(where isGone: (AddressRecord) -> Bool) {
    for index in all.indices.reversed() where isGone(all[index]) {
      all.remove(at: index)
      reaches.remove(at: index)
    }
  }
}

extension AddressRecord {
  public var reach: HostReach { HostReach(address: address) }

  /// Whether the other side of a link can dial it.
  public func leads(onSameHost isSameHost: Bool) -> Bool { leads(reach, onSameHost: isSameHost) }

  fileprivate func leads(_ reach: HostReach, onSameHost isSameHost: Bool) -> Bool {
    switch reach {
    case .nowhere: false
    case .sameHost: isSameHost
    case .network: !address.isEmpty
    }
  }
}

/// The addresses at which the two ends of a connection can dial each other, as far as the connection reveals them.
public struct LinkEnds: Equatable, Sendable {
  /// The `host:port` at which the peer can dial this node, if the node listens on several addresses; empty if it
  /// advertises one address to all peers.
  public var here: String
  /// `host:port` at which this node can dial the other side; empty if the connection does not show it.
  public var there: String
  /// Loopback leads from one side to the other.
  public var isSameHost: Bool
  /// The name that was dialled has other addresses, too.
  public var isOneOfSeveral: Bool

  public init(here: String = "", there: String = "", isSameHost: Bool = true, isOneOfSeveral: Bool = false) {
    self.here = here
    self.there = there
    self.isSameHost = isSameHost
    self.isOneOfSeveral = isOneOfSeveral
  }
}
