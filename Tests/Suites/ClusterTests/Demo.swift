import Foundation
import RialtoClient
import TestSupport
import Testing

/// A running `rialto demo`.
struct Demo {
  struct Node: Decodable {
    let address: String
    let pid: Int32
  }

  struct Start: Decodable {
    let http, directory: String
    let markets: [String]
    let commands: [String: [String]]
    let startMs: Int64?
  }

  let process: RialtoProcess
  let start: Start
  private let place: TemporaryDirectory

  init(in place: TemporaryDirectory, port: String = "0", options: String = "") async throws {
    let process = try RialtoProcess(
      [place.path, port], shell: #"cd "$1"; TMPDIR=$1 exec "$0" demo --json --port "$2" \#(options)"#)
    try await eventually("the demo runs") { process.output.hasSuffix("\n") || !process.isRunning }
    try #require(process.isRunning, "\(process.errors)")
    let decoder = JSONDecoder()
    decoder.keyDecodingStrategy = .convertFromSnakeCase
    start = try decoder.decode(Start.self, from: Data(process.output.prefix { $0 != "\n" }.utf8))
    (self.process, self.place) = (process, place)
  }

  func command(_ name: String, _ index: Int) throws -> String { try #require(start.commands[name])[index] }

  /// Runs a line in a new shell, after the line that prepares it.
  func paste(_ line: String) async throws -> String {
    let outcome = try await shell("cd /; export no_proxy='*'; \(try command("setup", 0)); \(line)")
    #expect(outcome.code == 0, "\(line): \(outcome)")
    return outcome.output
  }

  /// The answer of a public route.
  func get(_ route: String) async throws -> Any {
    try JSONSerialization.jsonObject(
      with: Data(try await paste("curl -sS 'http://\(start.http)/api/v3/\(route)'").utf8))
  }

  func node(_ name: String) throws -> Node {
    try JSONDecoder().decode(
      Node.self, from: Data(contentsOf: URL(fileURLWithPath: "\(start.directory)/\(name)/running.json")))
  }

  func nodes() throws -> [Node] { try ["n1", "n2", "n3"].map(node) }

  func connect(_ name: String, account: UInt64) async throws -> RialtoClient {
    try await RialtoClient.connect(
      to: try #require(Address(try node(name).address)), account: AccountID(account),
      timeoutMilliseconds: Patience.milliseconds, requestTimeoutMilliseconds: Patience.milliseconds)
  }
}
