import Formats
import Glibc
import Synchronization

/// The terminal's last row, which shows the prompt and a half-typed line. All other output appears above it.
enum PromptRow {
  private struct State {
    var editor = LineEditor()
    var isShown = false
  }

  private static let state = Mutex(State())
  private static let isUsed = Atomic(false)

  /// Whether a line on stderr may need stdout, to erase the prompt.
  static var needsStdout: Bool { isUsed.load(ordering: .acquiring) }

  /// Writes whole lines to stdout or stderr.
  /// - Returns: the system's error; 0 if all was written.
  static func write(_ lines: [UInt8], to descriptor: Int32) -> Int32 {
    guard isUsed.load(ordering: .acquiring), isatty(descriptor) == 1 else { return Files.write(lines, to: descriptor) }
    return state.withLock { draw(&$0, below: lines, to: descriptor) }
  }

  /// Shows the prompt if the process has just come to the foreground.
  static func resume() {
    isUsed.store(true, ordering: .releasing)
    guard TerminalModes.acquire() else { return }
    state.withLock { state in
      // The terminal has echoed any keys that came earlier.
      state.isShown = true
      _ = draw(&state)
    }
  }

  /// Edits the line. A finished line stays on the screen.
  static func press(_ keys: ArraySlice<UInt8>) -> [LineEditor.Event] {
    state.withLock { state in
      let events = keys.compactMap { state.editor.press($0) }
      var finished = ""
      for case .line(let line) in events where state.isShown { finished += LineEditor.prompt + line.printable + "\n" }
      _ = draw(&state, below: Array(finished.utf8))
      return events
    }
  }

  private static func draw(
    _ state: inout State, below lines: [UInt8] = [], to descriptor: Int32 = STDOUT_FILENO
  ) -> Int32 {
    // In the background, the last row is the shell's.
    let erase = Array((state.isShown && TerminalModes.isForeground ? "\r\u{1b}[K" : "").utf8)
    state.isShown = TerminalModes.isRaw
    let row = Array((state.isShown ? state.editor.row(columns: Terminal.size?.columns ?? 80) : "").utf8)
    // One write does not flicker. But stderr may be another terminal.
    if descriptor == STDOUT_FILENO { return Files.write(erase + lines + row, to: descriptor) }
    _ = Files.write(erase, to: STDOUT_FILENO)
    defer { _ = Files.write(row, to: STDOUT_FILENO) }
    return Files.write(lines, to: descriptor)
  }
}
