import Foundation

/// Reports this process's state to the service manager that started it, as `sd_notify(3)` does.
struct ServiceNotifier: Sendable {
  /// While a long log is read, the manager is asked for more time this often.
  private static let extensionSeconds = 10

  /// As the environment names it: a path, or `@` and an abstract name.
  private let name: String

  /// - Returns: nil if no service manager is listening.
  init?(environment: [String: String] = ProcessInfo.processInfo.environment) {
    guard let name = environment["NOTIFY_SOCKET"], name.hasPrefix("/") || name.hasPrefix("@") else { return nil }
    self.name = name
  }

  func ready(_ status: String) { send("READY=1\nSTATUS=\(Self.line(status))") }
  func stopping() { send("STOPPING=1\nSTATUS=stopping") }
  func failed(_ reason: String) { send("STATUS=\(Self.line(reason))") }

  /// Asks for time until the task is cancelled.
  func starting() -> Task<Void, Never> {
    let request = "STATUS=reading the log\nEXTEND_TIMEOUT_USEC=\(3 * Self.extensionSeconds * 1_000_000)"
    send(request)
    return Task {
      while (try? await Task.sleep(for: .seconds(Self.extensionSeconds))) != nil { send(request) }
    }
  }

  /// A line of its own would be another statement.
  private static func line(_ text: String) -> String {
    text.split(whereSeparator: \.isNewline).joined(separator: "; ")
  }

  /// One datagram. If nobody takes it, the node runs all the same.
  private func send(_ text: String) {
    var place = sockaddr_un()
    place.sun_family = sa_family_t(AF_UNIX)
    var path = Array(name.utf8)
    guard path.count < MemoryLayout.size(ofValue: place.sun_path) else { return }
    if path[0] == UInt8(ascii: "@") { path[0] = 0 }
    withUnsafeMutableBytes(of: &place.sun_path) { $0.copyBytes(from: path) }
    let length = socklen_t(MemoryLayout<sa_family_t>.size + path.count)
    let descriptor = socket(AF_UNIX, Int32(SOCK_DGRAM.rawValue) | Int32(SOCK_CLOEXEC.rawValue), 0)
    guard descriptor >= 0 else { return }
    defer { close(descriptor) }
    let bytes = Array(text.utf8)
    withUnsafePointer(to: &place) { pointer in
      _ = pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
        sendto(descriptor, bytes, bytes.count, Int32(MSG_NOSIGNAL | MSG_DONTWAIT), $0, length)
      }
    }
  }
}
