import Foundation
import Measuring

/// nginx with one process, which answers every request with the same text. It shows the minimum cost of HTTP on a
/// machine.
public final class NginxServer: PeerServers, @unchecked Sendable {
  public init(programs: PeerPrograms, directory: String) throws {
    try super.init("nginx", programs, directory: directory)
  }

  /// - Parameter answer: JSON without `'`, `\` and `$`.
  /// - Returns: its port on loopback.
  public func start(answer: String) async throws -> UInt16 {
    let port = try PeerPrograms.freePorts(1)[0]
    let scratch = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map { "\($0)_temp_path \($0);" }
    let configuration = """
      daemon off; master_process off; pid nginx.pid; error_log stderr;
      events { worker_connections 16384; }
      http {
        access_log off; keepalive_requests 1000000000; \(scratch.joined(separator: " "))
        server { listen 127.0.0.1:\(port) backlog=1024; default_type application/json; return 200 '\(answer)'; }
      }
      """
    try launch(1) { _, place in
      try configuration.write(toFile: place + "/nginx.conf", atomically: true, encoding: .utf8)
      return [program, "-p", place + "/", "-c", "nginx.conf", "-e", "stderr"]
    }
    try await retry("nginx does not start") { _ = try BlockingSocket(port: port) }
    return port
  }
}
