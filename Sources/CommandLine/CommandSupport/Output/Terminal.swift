import Foundation
import Synchronization

/// Takes over the terminal for a full-screen display: switches to the alternate screen, and reads keys unbuffered.
package final class Terminal: Sendable {
  private let saved = Mutex<termios?>(nil)

  /// Whether a person sits at both ends.
  package static var isThere: Bool { isatty(STDIN_FILENO) == 1 && isatty(STDOUT_FILENO) == 1 }

  package static var hasColours: Bool {
    isatty(STDOUT_FILENO) == 1 && ProcessInfo.processInfo.environment["NO_COLOR", default: ""].isEmpty
  }

  /// Nil if stdout is no terminal.
  package static var size: (columns: Int, rows: Int)? {
    var size = winsize()
    guard ioctl(STDOUT_FILENO, UInt(TIOCGWINSZ), &size) == 0, size.ws_col > 0, size.ws_row > 0 else { return nil }
    return (Int(size.ws_col), Int(size.ws_row))
  }

  /// - Parameter onKey: called on a thread of its own with the bytes of each key; with none when the input ends.
  package init(onKey: @escaping @Sendable ([UInt8]) -> Void) {
    var modes = termios()
    tcgetattr(STDIN_FILENO, &modes)
    saved.withLock { [modes] in $0 = modes }
    modes.c_lflag &= ~tcflag_t(ICANON | ECHO)
    // Ctrl-Z and Ctrl-\ would leave the shell on our screen.
    withUnsafeMutableBytes(of: &modes.c_cc) { for key in [VSUSP, VQUIT] { $0[Int(key)] = 0 } }
    tcsetattr(STDIN_FILENO, TCSANOW, &modes)
    // Another screen, no cursor, no wrapping.
    Self.write("\u{1b}[?1049h\u{1b}[?25l\u{1b}[?7l")
    Thread.detachNewThread {
      var bytes = [UInt8](repeating: 0, count: 16)
      while true {
        let count = read(STDIN_FILENO, &bytes, bytes.count)
        if count < 0, errno == EINTR { continue }
        onKey(Array(bytes.prefix(max(0, count))))
        if count <= 0 { return }
      }
    }
  }

  /// Replaces what the screen shows, in one write so that it does not flicker.
  package func show(_ lines: [String]) {
    saved.withLock { saved in
      guard saved != nil else { return }
      Self.write("\u{1b}[H" + lines.map { "\u{1b}[2K" + $0 }.joined(separator: "\r\n") + "\u{1b}[J")
    }
  }

  /// Leaves the terminal as it was found.
  package func giveBack() {
    saved.withLock { saved in
      guard var modes = saved.take() else { return }
      Self.write("\u{1b}[?7h\u{1b}[?25h\u{1b}[?1049l")
      tcsetattr(STDIN_FILENO, TCSAFLUSH, &modes)
    }
  }

  private static func write(_ text: String) { _ = Files.write(Array(text.utf8), to: STDOUT_FILENO) }
}
