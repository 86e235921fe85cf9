import DequeModule
import NIOCore
import OrderBook
import Replica
import RialtoClient

/// Reads that name the book hash while more has changed than one slice can hash.
///
/// Matching pauses for their slices, which could otherwise never catch up. Then the readers rest, so that polling
/// cannot take most of the time.
struct HashWaiters {
  private static let restFactor: Int64 = 4
  private static let restMax = TimeAmount.milliseconds(250)
  private static let readsPerPauseMax = 256

  private var waiting: Deque<(account: AccountID, read: () -> Void)> = []
  private var places = SharedLimit<AccountID>(WaitingReads.waitingMax, share: 64)
  /// When the pause began, and how many reads it still serves. Later ones wait for the next.
  private var pause: (start: NIODeadline, reads: Int)?
  private(set) var restEnd = NIODeadline.distantPast

  var isEmpty: Bool { waiting.isEmpty }
  var pausesMatching: Bool { pause != nil }

  /// - Returns: false if too many wait.
  mutating func add(_ read: @escaping () -> Void, of account: AccountID) -> Bool {
    guard places.take(for: account) else { return false }
    waiting.append((account, read))
    return true
  }

  /// - Parameter prepare: does a slice, and returns whether the hash is ready.
  /// - Returns: the next read, if it may run now.
  mutating func next(at now: NIODeadline, prepare: () -> Bool) -> (() -> Void)? {
    guard !waiting.isEmpty, now >= restEnd else { return nil }
    guard prepare() else {
      pause = pause ?? (now, waiting.count)
      return nil
    }
    if let (start, reads) = pause {
      let rest = min((now - start) * Self.restFactor, Self.restMax)
      pause = reads > 1 ? (start, min(reads - 1, Self.readsPerPauseMax)) : nil
      if pause == nil { restEnd = now + rest }
    }
    places.release(waiting[0].account)
    return waiting.removeFirst().read
  }
}

extension NodeServer {
  /// Whether a read may name the book hash now. It may do a slice for that.
  func isBookHashReady() -> Bool { hashWaiters.isEmpty && hashWaiters.restEnd <= .now() && replica.prepareBookHash() }

  /// Runs a read that names the book hash, now or once that is ready.
  func withBookHash(_ call: ClientCall, _ read: @escaping () -> Void) {
    withBookHash(for: call.session, read) { call.refuse(.crowded("for the book hash")) }
  }

  func withBookHash(for session: ClientSession, _ read: @escaping () -> Void, orElse refuse: () -> Void) {
    if isBookHashReady() { return read() }
    guard hashWaiters.add({ if !session.isClosed, !session.isDropped { read() } }, of: session.holder) else {
      return refuse()
    }
    scheduleTurn()
  }

  /// Does a slice or a read. Called in every turn.
  func serveHashWaiters() {
    guard !hashWaiters.isEmpty else { return }
    meter.begin(.reads)
    let read = hashWaiters.next(at: .now()) { replica.prepareBookHash() }
    replica.setMatching(paused: hashWaiters.pausesMatching)
    read?()
    // A tick ends the rest.
    if hashWaiters.pausesMatching || read != nil { _ = waits(until: .now() + TimeSlicer.pause) }
  }
}
