import Foundation
import Logging
import Resources

/// A bounded queue of lines for stdout or stderr, for a process that must not block on a slow reader.
///
/// A dedicated thread writes the lines. While the reader is `bytesMax` bytes behind, new lines are dropped and counted.
final class LineQueue: @unchecked Sendable {
  static let bytesMax = 1 << 20

  private let descriptor: Int32
  private let onFailure: @Sendable (Int32) -> Void
  private let condition = NSCondition()
  // Under the condition's lock.
  private var waiting: [[UInt8]] = []
  /// The size of the lines that wait or are being written.
  private var byteCount = 0
  private var droppedInAll: UInt64 = 0
  private var droppedUnreported: UInt64 = 0

  /// - Parameter onFailure: takes the system's error when a line cannot be written.
  init(_ descriptor: Int32, onFailure: @escaping @Sendable (Int32) -> Void = { _ in }) {
    (self.descriptor, self.onFailure) = (descriptor, onFailure)
    Thread { [self] in run() }.start()
  }

  /// Lines that were lost because the reader was behind or gone.
  var dropped: UInt64 { condition.withLock { droppedInAll } }

  func add(_ line: String) {
    let bytes = Array((line + "\n").utf8)
    condition.withLock {
      guard droppedUnreported == 0, byteCount + bytes.count <= Self.bytesMax || byteCount == 0 else {
        droppedInAll += 1
        droppedUnreported += 1
        return
      }
      append(bytes)
    }
  }

  /// Waits until all lines are written, or until the time is over.
  func flush(seconds: Double) {
    let deadline = ContinuousClock.now + .seconds(seconds)
    while condition.withLock({ byteCount > 0 }), .now < deadline { usleep(1_000) }
  }

  private func append(_ bytes: [UInt8]) {
    waiting.append(bytes)
    byteCount += bytes.count
    condition.signal()
  }

  private func run() {
    nameThisThread("output")
    while true {
      let lines = condition.withLock {
        while waiting.isEmpty { condition.wait() }
        defer { waiting = [] }
        return waiting
      }
      for line in lines { write(line) }
    }
  }

  private func write(_ line: [UInt8]) {
    let code = PromptRow.write(line, to: descriptor)
    if code != 0 { onFailure(code) }
    condition.withLock {
      byteCount -= line.count
      if code != 0 { droppedInAll += 1 }
      // The note stands where the lines are missing.
      guard droppedUnreported > 0, byteCount <= Self.bytesMax / 2 else { return }
      append(
        Array(
          "warning: \(droppedUnreported.counted("line")) dropped here: the reader of this output was too slow\n".utf8))
      droppedUnreported = 0
    }
  }
}

/// Writes log messages through `Output`, in the format of swift-log's own handler.
package struct OutputLogHandler: LogHandler {
  let label: String
  /// Leaves out time, label and source, for a person at a terminal.
  let isBrief: Bool
  package var logLevel = Logger.Level.info
  package var metadata: Logger.Metadata = [:]

  package subscript(metadataKey key: String) -> Logger.Metadata.Value? {
    get { metadata[key] }
    set { metadata[key] = newValue }
  }

  package init(label: String, isBrief: Bool = false) { (self.label, self.isBrief) = (label, isBrief) }

  package func log(event: LogEvent) {
    let details = metadata.merging(event.metadata ?? [:]) { $1 }.sorted { $0.key < $1.key }.map { " \($0)=\($1)" }
    if isBrief { return Output.note("\(event.level): \(event.message)\(details.joined())") }
    Output.note("\(Self.now) \(event.level) \(label):\(details.joined()) [\(event.source)] \(event.message)")
  }

  private static var now: String {
    var (seconds, parts) = (time(nil), tm())
    localtime_r(&seconds, &parts)
    var text = [CChar](repeating: 0, count: 64)
    let count = strftime(&text, text.count, "%Y-%m-%dT%H:%M:%S%z", &parts)
    return String(decoding: text[..<count].map { UInt8(bitPattern: $0) }, as: UTF8.self)
  }
}
