import NIOCore
import OrderBook
import Primitives
import RialtoClient

/// Reads that wait: for a stamp to become final, or for the next look at the book without its tentative tail.
final class WaitingReads {
  /// For each kind.
  static let waitingMax = 4_096
  private static let share = 64
  /// Per account. Each read of price levels rolls the tail back by itself, and lengthens the pause for all.
  private static let levelReadsPerLookMax = 16
  /// The pause after a look at the final book, as a multiple of the time that the look took.
  private static let restFactor: Int64 = 9

  struct Read {
    let call: ClientCall
    let query: Query

    fileprivate var holder: AccountID { call.session.holder }
  }

  /// Ascending by stamp.
  private var waiting: [(read: Read, stamp: Stamp, deadline: NIODeadline)] = []
  private var ofBook: [Read] = []
  private var waitingPlaces = SharedLimit<AccountID>(waitingMax, share: share)
  private var bookPlaces = SharedLimit<AccountID>(waitingMax, share: share)
  private var nextLook = NIODeadline.now()

  var isEmpty: Bool { waiting.isEmpty && ofBook.isEmpty }
  var count: Int { waiting.count + ofBook.count }
  /// The next stamp that is waited for.
  var nextStamp: Stamp? { waiting.first?.stamp }

  /// - Returns: false if too many wait.
  func wait(_ read: Read, for stamp: Stamp, until deadline: NIODeadline) -> Bool {
    guard waitingPlaces.take(for: read.holder) else { return false }
    let place = (waiting.lastIndex { $0.stamp <= stamp } ?? -1) + 1
    waiting.insert((read, stamp, deadline), at: place)
    return true
  }

  /// - Returns: false if too many wait.
  func add(ofBook read: Read) -> Bool {
    guard bookPlaces.take(for: read.holder) else { return false }
    ofBook.append(read)
    return true
  }

  func takeReached(_ stamp: Stamp) -> [Read] {
    let end = waiting.firstIndex { $0.stamp > stamp } ?? waiting.count
    defer { waiting.removeFirst(end) }
    for reached in waiting[..<end] { waitingPlaces.release(reached.read.holder) }
    return waiting[..<end].map(\.read)
  }

  func takeLate(_ now: NIODeadline) -> [(Read, Stamp)] {
    guard waiting.contains(where: { $0.deadline <= now }) else { return [] }
    let late = waiting.filter { $0.deadline <= now }
    waiting.removeAll { $0.deadline <= now }
    for one in late { waitingPlaces.release(one.read.holder) }
    return late.map { ($0.read, $0.stamp) }
  }

  /// Serves the reads of the final book in one look. The pauses bound the share of the time that looks take.
  /// - Parameter isAwaited: whether followers need a look, even if no read does.
  func serveBook(at now: NIODeadline, isAwaited: Bool, _ serve: ([Read]) -> Void) {
    guard isAwaited || !ofBook.isEmpty, now >= nextLook else { return }
    serve(takeForLook())
    let end = NIODeadline.now()
    nextLook = end + .nanoseconds((end - now).nanoseconds * Self.restFactor)
  }

  private func takeForLook() -> [Read] {
    var levelReads = SharedLimit<AccountID>(0, share: Self.levelReadsPerLookMax, reserve: Self.waitingMax)
    var taken: [Read] = []
    for read in exchange(&ofBook, with: []) {
      if case .book = read.query, !levelReads.take(for: read.holder) {
        ofBook.append(read)
      } else {
        bookPlaces.release(read.holder)
        taken.append(read)
      }
    }
    return taken
  }

  func removeClosed() {
    for one in waiting where !one.read.call.isOpen { waitingPlaces.release(one.read.holder) }
    for read in ofBook where !read.call.isOpen { bookPlaces.release(read.holder) }
    waiting.removeAll { !$0.read.call.isOpen }
    ofBook.removeAll { !$0.call.isOpen }
  }
}
