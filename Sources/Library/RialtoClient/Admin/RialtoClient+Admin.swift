/// Consecutive admin entries, newest first.
public struct AdminPage: Hashable, Sendable, ByteRecord, ByteMessage {
  /// The maximum number of entries per page. This many entries of the largest size fit in one frame.
  public static let countMax = 200

  public var entries: [AdminEntry]

  /// The `before` of the next page; nil if there are no older entries.
  public var next: UInt64? { entries.last.flatMap { $0.number > 1 ? $0.number : nil } }

  package init(entries: [AdminEntry]) { self.entries = entries }

  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    entries = try field.list(\.entries, "admin entries", max: Self.countMax)
  }
}

extension RialtoClient {
  /// Returns the audit trail of who changed what: the final admin commands since the upgrade to protocol version 4,
  /// including rejected commands. Requires the scope `admin`.
  /// - Parameters:
  ///   - before: the `next` of an earlier page, from any node; nil begins with the newest entry.
  ///   - count: `1...AdminPage.countMax`.
  /// - Throws: `requestRefused` with `notFound` if the node joined late and does not have the page's first entry yet.
  public func adminEntries(before: UInt64? = nil, count: Int = 100) async throws(ClientError) -> AdminPage {
    try await AdminPage(
      received: record(.adminEntries(before: before, count: min(max(count, 1), AdminPage.countMax))))
  }
}

extension RequestRefusal {
  package static let listsNoAdminEntries = RequestRefusal(
    .unsupported, "admin entries are listed only from protocol version 4 on; see `rialto status`")
}
