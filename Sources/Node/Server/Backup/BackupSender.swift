import Backups
import EventLog
import Foundation
import NIOCore
import NIOPosix
import RialtoClient
import Runtime
import Storage

/// Streams one backup from a running node to a client. A dedicated thread reads the SQLite file, one chunk for each
/// request.
///
/// The backup ends at a checkpoint. So writes to the history tables pause at the end of the current second, until the
/// file contains that second's checkpoint and the thread has opened its read transaction.
///
/// Leaving out later batches is enough for the log, because no batch spans two seconds. The history tables cannot be
/// cut afterwards.
final class BackupSender {
  /// Without a checkpoint by then, finality has stopped, and the backup takes all stored batches.
  private static let checkpointMilliseconds: Int64 = 4_000
  /// The journal must have the final entries by then, and the file must have the journal's commits.
  private static let filingMilliseconds: Int64 = 7_000
  private static let retryMilliseconds: Int64 = 100
  /// A client that asks for nothing for this long loses its backup.
  static let silenceSeconds: Int64 = 30
  /// While the node takes orders, the thread rests this many times as long as it has worked.
  private static let restFactor: Int64 = 9

  private enum Stage {
    /// Waits for the checkpoint. Next: `filing`.
    case waiting(notBefore: NIODeadline)
    /// Waits at the gate for the disk. Next: `opening`; `waiting` if it is refused early.
    case filing
    /// Next: `sending`; `waiting` if the file cannot be cut yet.
    case opening
    case sending
    /// Any stage may lead here. The refusal is nil if everything was sent.
    case ended(RequestRefusal?)
  }

  /// Holds the backup's source. Only the backup's thread uses it.
  private final class Reader: @unchecked Sendable { var source: BackupSource? }

  let session: ClientSession
  /// The newest final entry when the backup began.
  private let covered: Stamp
  private let coveredEntries: UInt64
  private let configuration: NodeConfiguration
  private let loop: any EventLoop
  /// Has the answers sent.
  private let flush: () -> Void
  private let pool = NIOThreadPool(numberOfThreads: 1)
  private let reader = Reader()
  private let began = NIODeadline.now()
  private var stage = Stage.waiting(notBefore: .now())
  private var historyLimit: FinalPosition
  private var calls: [UInt64: ClientCall] = [:]
  private var nextSlice: UInt64 = 0
  private var byteCount = 0
  /// Whether the thread reads or rests.
  private var isBusy = false
  private var lastSent = NIODeadline.now()
  var yieldsToOrders = true

  init(
    _ session: ClientSession, covering final: (key: OrderKey, entries: UInt64), stored: FinalPosition,
    _ configuration: NodeConfiguration,
    loop: any EventLoop, flush: @escaping () -> Void
  ) {
    (self.session, covered, coveredEntries, historyLimit) = (session, final.key.stamp, final.entries, stored)
    (self.configuration, self.loop, self.flush) = (configuration, loop, flush)
    pool.start()
    configuration.logger.info("backup begins", metadata: ["client": "\(session.name)"])
  }

  var isInFlight: Bool { if case .ended = stage { false } else { true } }

  var isSent: Bool { if case .ended(nil) = stage { true } else { false } }
  var ageMilliseconds: UInt64 { UInt64((NIODeadline.now() - began).nanoseconds / 1_000_000) }

  var awaitsCheckpoint: Bool {
    switch stage {
    case .waiting, .filing, .opening: true
    case .sending, .ended: false
    }
  }

  /// How far the history tables and the saved read model may advance.
  func limit(_ stored: FinalPosition) -> FinalPosition {
    guard awaitsCheckpoint else { return stored }
    if stored.key.stamp.second <= covered.second { historyLimit = stored }
    return historyLimit
  }

  func receive(slice: UInt64, _ call: ClientCall) {
    if case .ended(let refusal) = stage { return close(call, refusal) }
    guard slice >= nextSlice, slice - nextSlice < RialtoClient.backupWindowMax, calls[slice] == nil
    else { return call.refuse(.malformed, "the next slice of this backup is \(nextSlice), not \(slice)") }
    calls[slice] = call
    send()
  }

  /// Called at every tick.
  /// - Parameters:
  ///   - checkpoint: the number of the replica's newest one; 0 if it has none.
  ///   - isReadOnly: such a node sends what it has.
  func tend(_ reads: Gatekeeper, checkpoint: UInt64, isReadOnly: Bool, at now: NIODeadline) {
    if session.isClosed || session.isDropped { end(.notFound, "the client has gone") }
    switch stage {
    case .waiting(let notBefore):
      let isClosed = covered == .zero || checkpoint >= Checkpoint.number(closing: covered)
      if now >= notBefore, isClosed || isLate { awaitFile(reads, entries: isReadOnly ? 0 : coveredEntries, at: now) }
    case .sending where !isBusy && now - lastSent > .seconds(Self.silenceSeconds):
      end(.timedOut, "the client read nothing for \(Self.silenceSeconds) s; write the backup to a faster place")
    case .filing, .opening, .sending, .ended: break
    }
  }

  private var isLate: Bool { ageMilliseconds > Self.checkpointMilliseconds }

  private func awaitFile(_ reads: Gatekeeper, entries: UInt64, at now: NIODeadline) {
    stage = .filing
    let deadline = began + .milliseconds(Self.filingMilliseconds)
    let needs = ReadNeeds(book: .whole, steps: [.init(.journalled, entries), .init(.filed)], patience: deadline - now)
    reads.admit(needs, for: session) { [self] in
      if isInFlight { open(for: $0, acceptsUncut: isLate) }
    } orElse: { [self] refusal in
      // Another program may still release its lock in time.
      guard isInFlight, .now() < deadline else { return end(refusal) }
      stage = .waiting(notBefore: .now() + .milliseconds(Self.retryMilliseconds))
    }
  }

  // MARK: The thread

  /// - Parameter then: is called on the loop, unless the backup has ended.
  private func onThread<Value: Sendable>(
    _ body: @escaping @Sendable (Reader) throws -> Value, then: @escaping (Value) -> Void
  ) {
    pool.runIfActive(eventLoop: loop) { [reader] in try body(reader) }.assumeIsolated().whenComplete { [self] result in
      guard isInFlight else { return }
      switch result {
      case .success(let value): then(value)
      case .failure(let error): end(.storage, "cannot read the file: \(error)")
      }
    }
  }

  private func open(for _: Admission, acceptsUncut: Bool) {
    stage = .opening
    // `rialto backup` of 0.7.0 fails at a mark that it does not know. A restore sets the mark again, from the view.
    let markMax: FileMark? = session.features.contains(.version8) ? nil : .version7
    onThread { [configuration, covered] reader in
      let source = try BackupSource(
        directory: configuration.dataDirectory, genesis: configuration.genesis, isSecure: configuration.isSecure)
      try source.checkKeys(of: configuration.name, areRequired: configuration.sharesKeys)
      guard try source.cut(covering: covered) || acceptsUncut else { return false }
      source.markMax = markMax
      reader.source = source
      return true
    } then: { [self] isOpen in
      stage = isOpen ? .sending : .waiting(notBefore: .now() + .milliseconds(Self.retryMilliseconds))
      send()
    }
  }

  private func send() {
    guard case .sending = stage, !isBusy, calls[nextSlice] != nil else { return }
    isBusy = true
    onThread { reader in
      // By the wall clock, a busy machine would multiply every rest.
      let started = TimeAmount.usedByThread
      let bytes = try reader.source?.next()
      return (bytes: bytes, isLast: reader.source?.isAtEnd ?? true, time: TimeAmount.usedByThread - started)
    } then: { [self] slice in
      calls.removeValue(forKey: nextSlice)?.answer(.record(slice.bytes ?? []))
      nextSlice += 1
      byteCount += slice.bytes?.count ?? 0
      lastSent = .now()
      flush()
      if slice.isLast { return end(nil) }
      loop.assumeIsolated().scheduleTask(in: yieldsToOrders ? slice.time * Self.restFactor : .zero) { [self] in
        isBusy = false
        send()
      }
    }
  }

  // MARK: The end

  /// Aborts the backup, if it is in progress, and releases the file.
  func end(_ code: RefusalCause, _ reason: String) { end(RequestRefusal(code, reason)) }

  private func end(_ refusal: RequestRefusal?) {
    guard isInFlight else { return }
    stage = .ended(refusal)
    if let refusal {
      configuration.logger.warning("backup abandoned: \(refusal.text)")
    } else {
      configuration.logger.notice("backup sent", metadata: ["bytes": "\(byteCount)", "ms": "\(ageMilliseconds)"])
    }
    pool.submit { [reader] _ in reader.source = nil }
    pool.shutdownGracefully { _ in }
    for call in exchange(&calls, with: [:]).values where call.isOpen { close(call, refusal) }
    flush()
  }

  private func close(_ call: ClientCall, _ refusal: RequestRefusal?) {
    if let refusal { call.refuse(refusal) } else { call.answer(.record([])) }
  }
}
