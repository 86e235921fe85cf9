import Foundation

/// nginx with one process, which answers every request with the same text: the least that HTTP costs on a machine.
public final class NginxServer: @unchecked Sendable {
  private let program: String
  private let directory: String
  private var process: PeerProcess?

  /// - Throws: `PeerError` if nginx is not installed.
  public init(programs: PeerPrograms, directory: String) throws {
    program = try programs.path(of: "nginx")
    self.directory = directory
  }

  /// - Parameter answer: JSON without `'`, `\` and `$`.
  /// - Returns: its port on loopback.
  public func start(answer: String) async throws -> UInt16 {
    try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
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
    try configuration.write(toFile: directory + "/nginx.conf", atomically: true, encoding: .utf8)
    let process = try PeerProcess(
      program, ["-p", directory + "/", "-c", "nginx.conf", "-e", "stderr"], logPath: directory + "/log")
    self.process = process
    // It writes this file once it listens.
    for _ in 0..<1_000 where process.isRunning {
      if FileManager.default.fileExists(atPath: directory + "/nginx.pid") { return port }
      try await Task.sleep(for: .milliseconds(10))
    }
    throw PeerError("nginx does not start: \(process.logTail)")
  }

  public var pid: Int32 { process?.pid ?? 0 }

  public func stop() { process?.stop() }
}
