import Primitives

/// The changes requested for the next view.
public struct MembershipRequest: Equatable, Sendable {
  /// Silent members. One that is heard after all stays.
  public var removals: [OriginIndex]
  /// Members that have to go although they can be heard.
  public var expulsions: [OriginIndex]
  public var admissions: [Admission]
  /// Writers whose logs are to be closed. They stay members.
  public var drops: [OriginIndex]
  /// Members whose closed logs are to be opened again.
  public var resumptions: [OriginIndex]
  /// Nil keeps the current protocol version.
  public var rules: Rules?

  public init(
    removals: [OriginIndex] = [], expulsions: [OriginIndex] = [], admissions: [Admission] = [],
    drops: [OriginIndex] = [], resumptions: [OriginIndex] = [], rules: Rules? = nil
  ) {
    self.removals = removals
    self.expulsions = expulsions
    self.admissions = admissions
    self.drops = drops
    self.resumptions = resumptions
    self.rules = rules
  }

  public var isEmpty: Bool { self == MembershipRequest() }

  /// Members that are to be no members any more.
  public var leavers: [OriginIndex] { removals + expulsions }

  public mutating func merge(_ other: MembershipRequest) {
    for origin in other.removals where !removals.contains(origin) { removals.append(origin) }
    for origin in other.expulsions where !expulsions.contains(origin) { expulsions.append(origin) }
    for origin in other.drops where !drops.contains(origin) { drops.append(origin) }
    for origin in other.resumptions where !resumptions.contains(origin) { resumptions.append(origin) }
    for admission in other.admissions {
      admissions.removeAll { $0.publicKey == admission.publicKey }
      admissions.append(admission)
    }
    rules = other.rules ?? rules
  }

  /// Makes a writer of a member, in the way that it has offered.
  public mutating func accept(_ offer: WriterOffer, in value: ViewValue) {
    guard !leavers.contains(offer.member), let node = value.register[offer.member] else { return }
    guard let token = offer.token else { return merge(MembershipRequest(resumptions: [offer.member])) }
    // A node that asks to join under this key has lost the disk that made the offer.
    guard !admissions.contains(where: { $0.publicKey == node.publicKey }) else { return }
    admissions.append(Admission(publicKey: node.publicKey, name: node.name, token: token))
  }
}

/// A non-writing member's offer to become a writer, either by resuming its log or under a new origin.
///
/// The offer is valid only for the successor of the view in which it was made. Only the member knows whether it has
/// signed batches past the base of its closed log. If it has, those batches are void but may still be in flight, so
/// that log must never be reopened.
public struct WriterOffer: Equatable, Sendable {
  public let member: OriginIndex
  /// The token of the new origin that is to take its place; nil if it continues its log.
  public let token: StoreToken?

  public init(member: OriginIndex, token: StoreToken?) {
    self.member = member
    self.token = token
  }
}
