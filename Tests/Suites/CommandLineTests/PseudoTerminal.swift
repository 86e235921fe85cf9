import Foundation
import TestSupport
import Testing

/// An interactive shell with job control on a terminal of its own. Unlike bash, dash never repairs the modes.
final class PseudoTerminal {
  private var keyboard: Int32 = -1
  private var device: Int32 = -1
  private var shell: RialtoProcess?
  private var received: [UInt8] = []

  init(in terminals: Terminals) async throws {
    var size = winsize(ws_row: 24, ws_col: 80, ws_xpixel: 0, ws_ypixel: 0)
    let result = openpty(&keyboard, &device, nil, nil, &size)
    try #require(result == 0)
    for descriptor in [keyboard, device] { _ = fcntl(descriptor, F_SETFD, FD_CLOEXEC) }
    _ = fcntl(keyboard, F_SETFL, O_NONBLOCK)
    let path = try FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/fd/\(device)")
    shell = try terminals.start("env --default-signal TERM=xterm PS1='$ ' setsid -wc dash -i <>\(path) >&0 2>&0")
    try await endsWith("$ ")
  }

  /// Dash leaves its jobs running, so this ends all processes of its session.
  deinit {
    let session = tcgetsid(keyboard)
    let processes = ((try? FileManager.default.contentsOfDirectory(atPath: "/proc")) ?? []).compactMap { Int32($0) }
    for pid in processes where session > 0 && getsid(pid) == session { kill(pid, SIGKILL) }
    close(keyboard)
    close(device)
  }

  func type(_ keys: String) { #expect(write(keyboard, keys, keys.utf8.count) == keys.utf8.count) }

  /// The process group in the foreground, which is the pid of a job's first process.
  var foreground: Int32 { tcgetpgrp(keyboard) }

  /// Whether the terminal echoes keys and buffers lines, as a shell expects.
  var isCooked: Bool {
    var modes = termios()
    tcgetattr(device, &modes)
    return modes.c_lflag & tcflag_t(ICANON | ECHO) == tcflag_t(ICANON | ECHO)
  }

  /// All rows that the terminal has shown. It knows carriage returns, line feeds, and erasing the rest of a row.
  var rows: [String] {
    var buffer = [UInt8](repeating: 0, count: 1 << 16)
    while case let count = read(keyboard, &buffer, buffer.count), count > 0 { received += buffer[..<count] }
    var (rows, column, index) = ([[UInt8]()], 0, 0)
    while index < received.count {
      let (byte, last) = (received[index], rows.count - 1)
      index += byte == 0x1b ? 3 : 1
      switch byte {
      case 0x0d: column = 0
      case 0x0a: rows.append([])
      case 0x1b: rows[last].removeLast(max(0, rows[last].count - column))
      default:
        if column < rows[last].count { rows[last][column] = byte } else { rows[last].append(byte) }
        column += 1
      }
    }
    return rows.map { String(decoding: $0, as: UTF8.self) }
  }

  func count(of text: String) -> Int { rows.count { $0.contains(text) } }

  /// Waits until this many rows contain a text.
  func shows(_ text: String, times: Int = 1) async throws { try await wait(for: text) { count(of: text) >= times } }

  func endsWith(_ row: String) async throws { try await wait(for: row) { rows.last == row } }

  private func wait(for text: String, _ isThere: () -> Bool) async throws {
    do { try await eventually("the terminal shows '\(text)'") { isThere() } } catch {
      throw TimedOut(description: "\(error); it ends with:\n\(rows.suffix(30).joined(separator: "\n"))")
    }
  }
}
