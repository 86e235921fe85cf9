import EventLog
import OrderBook
import Primitives

/// Copies of the final book at a timestamp, for comparisons. A large book takes several turns.
extension Replica {
  /// Books that are waited for at once.
  public static let capturesMax = 8

  struct CaptureRequest: Sendable {
    var id: UInt64
    var stamp: Stamp
    var builder: BookImage.Builder
  }

  /// A copy of the book with exactly the final entries up to a requested timestamp applied.
  public struct CapturedBook: Sendable {
    public let id: UInt64
    /// Everything final up to here is in it.
    public let stamp: Stamp
    /// Hash of the vector of the entries that it has applied.
    public let finalVector: Hash256
    package let image: BookImage
  }

  public enum CaptureOutcome: Sendable {
    indirect case ready(CapturedBook)
    /// `takeCaptures` returns the capture once its timestamp is final and the book is copied.
    case pending
    /// More than that is final already.
    case passed(Stamp)
    case tooMany
  }

  /// Hash of the vector of final entries.
  public func finalVectorHash() -> Hash256 { orderedLog.vector { $0.final }.hash(sha) }

  /// The newest timestamp of any final entry.
  public var newestFinalStamp: Stamp { orderedLog.finalKey.stamp }

  /// Everything up to here is final. After a start that is known of what had become final before it, though nobody else
  /// may have been heard yet.
  public var finalThrough: Stamp {
    let newest = newestFinalStamp
    return max(viewStamp, newest > .zero ? Stamp(newest.value - 1) : .zero)
  }

  /// Requests a copy of the final book, now or when it reaches a timestamp.
  /// - Parameters:
  ///   - id: identifies the capture; must differ from those of pending captures.
  ///   - stamp: nil for the book that is final now.
  /// - Complexity: a slice of `BookImage`, and O(tentative entries).
  package mutating func capture(
    _ id: UInt64, at stamp: Stamp?, isRaw: Bool, levels: [LevelName]?, namesMax: Int = 0
  ) -> CaptureOutcome {
    if let stamp, newestFinalStamp > stamp { return .passed(newestFinalStamp) }
    // Behind another copy, "now" includes what that one holds back. Requests could otherwise stall finality for ever.
    let reached = max(isCopyingBook ? gossip.frontier.final : viewStamp, newestFinalStamp)
    let request = CaptureRequest(
      id: id, stamp: stamp ?? reached, builder: BookImage.Builder(isRaw: isRaw, levels: levels, namesMax: namesMax))
    if !isCopyingBook, stamp == nil || viewStamp >= request.stamp {
      return copySlice(for: request).map { .ready($0) } ?? .pending
    }
    guard clients.captures.count < Self.capturesMax else { return .tooMany }
    clients.captures.append(request)
    return .pending
  }

  /// It is not waited for any more.
  public mutating func dropCapture(_ id: UInt64) {
    clients.captures.removeAll { $0.id == id }
    if clients.copying?.id == id { clients.copying = nil }
  }

  package var isCopyingBook: Bool { clients.copying != nil }

  /// Copies the next slice, and returns the books that are complete. The host MUST call it in every turn while a
  /// capture is pending.
  public mutating func takeCaptures() -> [CapturedBook] {
    // A node without a majority makes nothing final, so `serveCaptures` would never reach these.
    let reached = max(viewStamp, newestFinalStamp)
    if !isCopyingBook, let index = clients.captures.firstIndex(where: { $0.stamp <= reached }) {
      clients.copying = clients.captures.remove(at: index)
    }
    if budget.mayCopy, let request = clients.copying.take(), let book = copySlice(for: request) {
      clients.captured.append(book)
    }
    return exchange(&clients.captured, with: [])
  }

  /// Finalises the entries up to each requested timestamp in order, and captures the book there.
  /// - Returns: false if the work did not fit one step. No later entry may then become final before the next step.
  mutating func serveCaptures() -> Bool {
    if isCopyingBook { return false }
    while let index = clients.captures.indices.min(by: { clients.captures[$0].stamp < clients.captures[$1].stamp }) {
      let stamp = clients.captures[index].stamp
      guard stamp <= gossip.frontier.final else { return true }
      guard closeCheckpoints(through: stamp) else { return false }
      apply(through: stamp)
      finalizeApplied(through: stamp)
      guard orderedLog.appliedReach(of: stamp) == stamp else { return false }
      guard let book = copySlice(for: clients.captures.remove(at: index)) else { return false }
      clients.captured.append(book)
    }
    return true
  }

  /// - Returns: nil if the book needs another slice.
  private mutating func copySlice(for request: consuming CaptureRequest) -> CapturedBook? {
    var request = consume request
    // A wrong book may be replaced in the next turn.
    let units = health.state.serves ? configuration.bookUnitsPerSlice : .max
    guard let image = orderedLog.withFinalBook({ request.builder.build(&$0, unitsMax: units) }) else {
      clients.copying = request
      budget.mayCopy = false
      rollBackTail(ifOver: ClosingCheckpoint.keptRecordsMax)
      return nil
    }
    return CapturedBook(id: request.id, stamp: request.stamp, finalVector: finalVectorHash(), image: image)
  }
}
