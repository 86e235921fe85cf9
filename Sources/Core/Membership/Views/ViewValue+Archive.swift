import Primitives

/// The archive of a view's sealed origins: see `OriginTable`.
extension ViewValue {
  /// False for a value that was read from bytes and lacks its archive. Its `origins` and `base` are empty then.
  public var isWhole: Bool { table.isWhole }
  public var archivePages: Int { table.pageCount }

  /// The origins that are not archived, ascending: the members, and those that were sealed lately.
  public var listedOrigins: [OriginIndex] { table.listed.map(\.place) }

  public func isArchived(_ origin: OriginIndex) -> Bool {
    origin.int < table.count && table.position(of: origin) == nil
  }

  /// The table that the next view starts from. Every node in this view derives the same one.
  var archivingSealed: OriginTable {
    var next = table
    if rules > .first { next.archive { !contains($0) } }
    return next
  }

  /// This value with its archive, from what a node in an earlier view has.
  /// - Parameter pages: those that the archive has beyond `known.archivingSealed`; none if this view follows at once.
  /// - Returns: nil if pages are missing, or the two values contradict each other.
  func completed(after known: ViewValue, pages: [ArchivePage] = []) -> ViewValue? {
    isWhole ? self : completed(from: known.archivingSealed, pages: pages)
  }

  fileprivate func completed(from known: OriginTable, pages: [ArchivePage]) -> ViewValue? {
    guard let whole = table.completed(from: known, pages: pages),
      UInt64(whole.register.origins.last?.origin.incarnation ?? 0) <= number
    else { return nil }
    var value = self
    value.table = whole
    value.table.prefer(members)
    return value
  }

  fileprivate static func recordKey(ofPage number: Int) -> String { "origins.\(number)" }

  /// The pages that must be stored with this view's record, in the same commit.
  /// - Parameter stored: the view whose pages are on disk already.
  public func archiveRecords(after stored: ViewValue) -> [(key: String, value: [UInt8])] {
    (0..<archivePages).dropFirst(stored.archivePages).map { (Self.recordKey(ofPage: $0), table.page($0).bytes) }
  }
}

extension Decision {
  func replacing(_ value: ViewValue) -> Decision {
    Decision(value: value, electors: electors, ballot: ballot, certificate: certificate)
  }

  /// Reads the view that a disk has entered, with its archive.
  /// - Parameters:
  ///   - known: any whole value of the same cluster. If it is not later than the stored one, its pages are not read.
  ///   - record: gives the value of a record.
  /// - Returns: nil if no view is stored.
  /// - Throws: `CodecError` if a record is missing or wrong; the errors of `record`.
  public static func stored(
    after known: ViewValue? = nil, _ record: (String) throws -> [UInt8]?
  ) throws -> Decision? {
    guard let bytes = try record(ViewRecord.Key.view.rawValue) else { return nil }
    let decision = try bytes.decode(Decision.init(from:))
    let value = decision.value
    if value.isWhole { return decision }
    let start = known.flatMap { $0.number <= value.number ? $0.table : nil } ?? OriginTable()
    let pages = try (0..<value.archivePages).dropFirst(start.pageCount).map { number in
      guard let page = try record(ViewValue.recordKey(ofPage: number)) else {
        throw CodecError.truncated(field: "archive of origins")
      }
      return try ArchivePage(bytes: page)
    }
    guard let whole = value.completed(from: start, pages: pages) else {
      throw CodecError.invalid(field: "archive of origins")
    }
    return decision.replacing(whole)
  }
}
