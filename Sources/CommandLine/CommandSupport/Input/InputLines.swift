import Foundation
import Glibc
import Resources
import Synchronization

/// Reads the lines of stdin for a process that keeps running without them: in the background, and after their end.
///
/// At a terminal it shows a prompt and edits the line. A process can use it once, after `Output.stopWaitingForReaders`.
package final class InputLines: Sendable {
  /// A longer line arrives shortened, but still longer than this.
  package static let bytesMax = 1_024
  /// While this many lines wait, no more are read.
  private static let waitingMax = 64
  /// How often the reader checks whether it is in the foreground.
  private static let checkMilliseconds: Int32 = 100

  /// Whether a person types the lines.
  package let isTyped = isatty(STDIN_FILENO) == 1
  package let hasPrompt = Terminal.isThere && ProcessInfo.processInfo.environment["TERM"] != "dumb"
  private let lines = AsyncStream.makeStream(of: String.self)
  private let room = DispatchSemaphore(value: 0)
  private let isClosed = Atomic(false)

  package init() {}

  /// Passes on one line after the other. Cancelling the task ends that, and restores the terminal at once.
  package func forEach(_ handle: (String) async -> Void) async {
    // If stdin was closed at the start, its number now belongs to a file of this process, which is closed on exec.
    guard fcntl(STDIN_FILENO, F_GETFD) == 0 else { return }
    // After `setsid`, the terminal may belong to another session, whose keys are not ours.
    if isTyped, getsid(0) == getpid(), ioctl(STDIN_FILENO, UInt(TIOCSCTTY), 0) != 0 { return }
    // A read in the background then fails, and does not stop the process.
    for number in [SIGTTIN, SIGTTOU] { signal(number, SIG_IGN) }
    for _ in 0..<Self.waitingMax { room.signal() }
    Thread.detachNewThread { [self] in
      nameThisThread("input")
      readAll()
      lines.continuation.finish()
    }
    await withTaskCancellationHandler {
      for await line in lines.stream where !Task.isCancelled {
        await handle(line)
        room.signal()
      }
    } onCancel: {
      isClosed.store(true, ordering: .relaxed)
      TerminalModes.release()
    }
  }

  private func readAll() {
    var buffer = [UInt8](repeating: 0, count: 4_096)
    var line: [UInt8] = []
    while let count = readSome(into: &buffer) {
      guard !hasPrompt else {
        edit(buffer[..<count])
        continue
      }
      for byte in buffer[..<count] {
        if byte == UInt8(ascii: "\n") {
          deliver(String(decoding: exchange(&line, with: []), as: UTF8.self))
        } else if line.count <= Self.bytesMax {
          line.append(byte)
        }
      }
    }
    if !line.isEmpty { deliver(String(decoding: line, as: UTF8.self)) }
  }

  /// Waits for input. A terminal's input ends only when the terminal closes.
  /// - Returns: the number of bytes; nil at the end.
  private func readSome(into buffer: inout [UInt8]) -> Int? {
    while !isClosed.load(ordering: .relaxed), !isTyped || isatty(STDIN_FILENO) == 1 {
      if hasPrompt { PromptRow.resume() }
      var input = pollfd(fd: STDIN_FILENO, events: Int16(POLLIN), revents: 0)
      guard Glibc.poll(&input, 1, Self.checkMilliseconds) > 0, !isClosed.load(ordering: .relaxed) else { continue }
      let count = read(STDIN_FILENO, &buffer, buffer.count)
      if count > 0 { return count }
      guard isTyped || count < 0 && (errno == EINTR || errno == EAGAIN) else { break }
      usleep(UInt32(Self.checkMilliseconds) * 1_000)
    }
    return nil
  }

  private func edit(_ keys: ArraySlice<UInt8>) {
    for event in PromptRow.press(keys) {
      switch event {
      case .line(let line): deliver(line)
      case .endOfInput: Output.note("to end the process, press Ctrl-C")
      }
    }
  }

  private func deliver(_ line: String) {
    room.wait()
    lines.continuation.yield(line)
  }
}
