import Primitives

/// Decides which address to dial and when. It uses exponential backoff with jitter, and one attempt at a time per
/// address.
public struct Dialer: Sendable {
  public static let backoffMicrosecondsMin: UInt64 = 50_000
  public static let backoffMicrosecondsMax: UInt64 = 2_000_000
  /// The timeout of an attempt that neither connects nor fails.
  public static let attemptMicrosecondsMax: UInt64 = 3_000_000
  /// The member with the larger index leaves the other this long to dial first, so that two seldom dial each other.
  public static let courtesyMicroseconds: UInt64 = 150_000
  /// A member that connects after a silence this long may be the first to do so after a partition.
  package static let outageMicroseconds: UInt64 = 500_000
  /// The seeds, and every address of every member.
  static let targetsMax = Limits.peerAddressesMax + Limits.membersMax * AddressBook.addressesMax

  private struct Target: Sendable {
    var address: String
    /// Given on the command line, so it is never forgotten.
    var isSeed: Bool
    var failures = 0
    var notBeforeMicroseconds: UInt64
    /// The last attempt met a host on which nobody listens there.
    var isRefused = false
    /// The dialer is backing off after a failure, and no attempt is in progress.
    var isBackingOff = false
    var key: PublicKey?
  }

  /// In order of first mention; at most `targetsMax`.
  private var targets: [Target] = []

  public init() {}

  /// Adds an address or, if known, leaves it.
  public mutating func add(_ address: String, notBeforeMicroseconds: UInt64, isSeed: Bool = false) {
    guard !address.isEmpty, !targets.contains(where: { $0.address == address }),
      targets.count < Self.targetsMax
    else { return }
    targets.append(Target(address: address, isSeed: isSeed, notBeforeMicroseconds: notBeforeMicroseconds))
  }

  /// Nobody is there any more. A seed stays: it may be a name that leads elsewhere by now.
  public mutating func remove(_ address: String) { targets.removeAll { $0.address == address && !$0.isSeed } }

  package mutating func answered(_ address: String, by key: PublicKey) {
    if let index = targets.firstIndex(where: { $0.address == address }) { targets[index].key = key }
  }

  /// The key of the peer that last answered at an address. A seed and a member may spell one address differently.
  package func key(at address: String) -> PublicKey? { targets.first { $0.address == address }?.key }

  /// Whether the last attempt to reach an address was refused by its host.
  public func isRefused(_ address: String) -> Bool { targets.contains { $0.address == address && $0.isRefused } }

  /// The addresses to dial now.
  /// - Parameter isWanted: false for an address that is connected already.
  public mutating func due(nowMicroseconds now: UInt64, isWanted: (String) -> Bool) -> [String] {
    var addresses: [String] = []
    for index in targets.indices where targets[index].notBeforeMicroseconds <= now {
      guard isWanted(targets[index].address) else {
        targets[index].failures = 0
        continue
      }
      targets[index].notBeforeMicroseconds = now + Self.attemptMicrosecondsMax
      targets[index].isBackingOff = false
      addresses.append(targets[index].address)
    }
    return addresses
  }

  /// The attempt failed, or the link it made is gone: wait `min · 2^failures` ± 50 %.
  public mutating func failed(
    _ address: String, isRefused: Bool = false, nowMicroseconds now: UInt64, _ generator: inout SeededGenerator
  ) {
    guard let index = targets.firstIndex(where: { $0.address == address }) else { return }
    targets[index].isRefused = isRefused
    let exponent = min(targets[index].failures, 10)
    let backoff = min(Self.backoffMicrosecondsMin << UInt64(exponent), Self.backoffMicrosecondsMax)
    targets[index].failures += 1
    targets[index].isBackingOff = true
    targets[index].notBeforeMicroseconds = now + backoff / 2 + generator.below(backoff)
  }

  /// The network may be back: restarts the backoff of every address that could not be reached.
  package mutating func retrySoon(nowMicroseconds now: UInt64, _ generator: inout SeededGenerator) {
    for index in targets.indices where targets[index].isBackingOff && !targets[index].isRefused {
      let soon = now + generator.below(Self.courtesyMicroseconds)
      targets[index].failures = 0
      targets[index].notBeforeMicroseconds = min(targets[index].notBeforeMicroseconds, soon)
    }
  }

  public mutating func succeeded(_ address: String, nowMicroseconds now: UInt64) {
    guard let index = targets.firstIndex(where: { $0.address == address }) else { return }
    targets[index].failures = 0
    targets[index].isRefused = false
    targets[index].notBeforeMicroseconds = now
  }
}
