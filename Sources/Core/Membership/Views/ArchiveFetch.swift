import Primitives

/// A message that requests or carries pages of the archive of origins (see `OriginTable`), for a node that missed
/// views.
///
/// ```
/// 0x35 request  first page varint
/// 0x36 pages    first page varint, count varint, page…
/// ```
public enum ArchiveMessage: Hashable, Sendable {
  case request(first: Int)
  case pages(first: Int, [ArchivePage])

  /// Pages in one frame: at most 125 KiB.
  public static let pagesMax = 256

  public enum FrameType: UInt8, Sendable {
    case request = 0x35
    case pages
  }

  /// The answer to a request, from a whole value.
  public init(answering first: Int, from value: ViewValue) {
    self = .pages(first: first, (0..<value.archivePages).dropFirst(first).prefix(Self.pagesMax).map(value.table.page))
  }

  public var frameType: UInt8 {
    switch self {
    case .request: FrameType.request.rawValue
    case .pages: FrameType.pages.rawValue
    }
  }

  public func write(to writer: inout ByteWriter) {
    switch self {
    case .request(let first): writer.writeFields(first)
    case .pages(let first, let pages): writer.writeFields(first, pages)
    }
  }

  public init(frameType: FrameType, from reader: inout ByteReader) throws(CodecError) {
    let first = try reader.readVarint("archive page", in: 0...ArchivePage.countMax - 1)
    switch frameType {
    case .request: self = .request(first: first)
    case .pages: self = .pages(first: first, try reader.readList("archive pages", max: Self.pagesMax))
    }
  }
}

/// Fetches the archive pages that a node needs to decode a view decision, from the peer that sent the decision.
///
/// The decision contains the archive's hash, so the pages need no signatures. There is no retry timer: peers keep
/// sending their newest decision to a node that is behind. If the current peer stops answering, the next peer that
/// sends the decision takes over.
public struct ArchiveFetch<Peer: Equatable & Sendable>: Sendable {
  public enum Step: Equatable {
    case wait
    /// Send this to the peer that has just spoken.
    case ask(ArchiveMessage)
    /// The decision with its archive. Its certificate is not checked yet.
    case done(Decision)
  }

  /// A request that has no answer after this may go to another peer.
  static var patienceMicroseconds: UInt64 { 500_000 }

  private var request: (decision: Decision, peer: Peer, deadlineMicroseconds: UInt64)?
  /// The pages that have come, from page `first` on; at most `ArchivePage.countMax`.
  private var pages: [ArchivePage] = []
  private var first = 0

  public init() {}

  /// A peer has shown a decision.
  /// - Parameter known: the newest view that this node knows.
  public mutating func receive(
    _ decision: Decision, from peer: Peer, known: ViewValue, nowMicroseconds now: UInt64
  ) -> Step {
    guard decision.number > known.number else { return .wait }
    if let value = decision.value.completed(after: known) { return .done(decision.replacing(value)) }
    if let request, now < request.deadlineMicroseconds { return .wait }
    return advance(decision, peer, known, now)
  }

  /// A peer has sent pages.
  public mutating func receive(
    _ more: [ArchivePage], first number: Int, from peer: Peer, known: ViewValue, nowMicroseconds now: UInt64
  ) -> Step {
    guard let request, request.peer == peer, number == first + pages.count, !more.isEmpty else { return .wait }
    pages += more.prefix(request.decision.value.archivePages - number)
    return advance(request.decision, peer, known, now)
  }

  private mutating func advance(_ decision: Decision, _ peer: Peer, _ known: ViewValue, _ now: UInt64) -> Step {
    let start = known.archivingSealed.pageCount
    pages = start >= first ? Array(pages.dropFirst(start - first)) : []
    first = start
    let needed = decision.value.archivePages - first
    guard pages.count >= needed else {
      request = (decision, peer, now + Self.patienceMicroseconds)
      return .ask(.request(first: first + pages.count))
    }
    let value = decision.value.completed(after: known, pages: Array(pages.prefix(max(0, needed))))
    // If the hash is wrong, it is not known which page is.
    self = ArchiveFetch()
    return value.map { .done(decision.replacing($0)) } ?? .wait
  }
}
