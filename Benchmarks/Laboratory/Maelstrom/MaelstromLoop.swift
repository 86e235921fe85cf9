import Glibc
import Measuring

/// The I/O loop that connects a `MaelstromNode` to stdin, stdout and the clock.
struct MaelstromLoop {
  static let tickMicroseconds: UInt64 = 10_000
  static let lineBytesMax = 16 * 1_024 * 1_024

  private var node: MaelstromNode
  private var pending: [UInt8] = []
  private let output: (String) -> Void

  /// - Parameter write: writes one or more lines, without the last line's end.
  init(node: MaelstromNode, write: @escaping (String) -> Void) {
    self.node = node
    output = write
  }

  /// Until stdin ends.
  /// - Throws: `BenchError`.
  mutating func run() throws {
    var nextTick = Timing.microseconds()
    var buffer = [UInt8](repeating: 0, count: 65_536)
    while true {
      let now = Timing.microseconds()
      if now >= nextTick {
        nextTick = now + Self.tickMicroseconds
        write(node.tick(nowMicroseconds: now))
      }
      var descriptor = pollfd(fd: STDIN_FILENO, events: Int16(POLLIN), revents: 0)
      let wait = Int32(clamping: (nextTick - min(nextTick, Timing.microseconds()) + 999) / 1_000)
      guard poll(&descriptor, 1, wait) > 0 else { continue }
      let count = read(STDIN_FILENO, &buffer, buffer.count)
      if count == 0 { return }
      if count < 0 {
        if errno == EINTR { continue }
        throw BenchError.system("stdin cannot be read")
      }
      pending += buffer[..<count]
      guard pending.count <= Self.lineBytesMax else {
        throw BenchError("a line on stdin has over \(Self.lineBytesMax) bytes")
      }
      let wall = Timing.wallMicroseconds() / 1_000
      write(node.receive(takeLines(), wallMilliseconds: wall, nowMicroseconds: Timing.microseconds()))
    }
  }

  private mutating func takeLines() -> [String] {
    guard let end = pending.lastIndex(of: UInt8(ascii: "\n")) else { return [] }
    let lines = pending[..<end].split(separator: UInt8(ascii: "\n")).map { String(decoding: $0, as: UTF8.self) }
    pending.removeSubrange(...end)
    return lines
  }

  private func write(_ lines: [String]) {
    if !lines.isEmpty { output(lines.joined(separator: "\n")) }
  }
}
