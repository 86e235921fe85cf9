import CommandSupport
import Experiments
import Foundation
import Measuring
import PeerSystems
import RialtoClient
import Synchronization

/// A node or the separate gateway of a soak. It keeps its name and its addresses through restarts and replacements.
final class SoakServer: Sendable {
  let name: String
  let isNode: Bool
  let dataPath: String
  let address: Address
  let http: Address
  let fix: Address
  let certificate: SoakCertificate
  /// Nil for the gateway, and without a C compiler.
  let machine: SoakMachine?
  /// One for each bit that the soak has flipped here, and one for a lost directory.
  let expectedFindings = Atomic<UInt64>(0)
  private let logPrefix: String
  /// The process is nil while the soak wants none.
  private let state: Mutex<(process: StartedNode?, starts: Int, isOld: Bool)>

  init(
    _ name: String, number: Int, isNode: Bool, isOld: Bool, in directory: String, library: FileHandle? = nil
  ) throws {
    (self.name, self.isNode) = (name, isNode)
    machine = try library.map { try SoakMachine(name, number: number, in: directory, library: $0) }
    (dataPath, logPrefix) = ("\(directory)/\(name)", "\(directory)/logs/\(name)")
    // Outgoing connections take ports of 127.0.0.1, so they cannot take these while the server is down.
    let addresses = try PeerPrograms.freePorts(3).map { Address(host: "127.0.1.\(number)", port: $0) }
    (address, http, fix) = (addresses[0], addresses[1], addresses[2])
    certificate = try SoakCertificate(host: address.host, path: dataPath + ".pem")
    state = Mutex((nil, 0, isOld))
  }

  /// Whether it runs the program of `--upgrade-from`.
  var isOld: Bool { state.withLock { $0.isOld } }
  var pid: Int32? { state.withLock { $0.process?.pid } }
  /// Each start has a file of its own.
  var logPath: String { "\(logPrefix)-\(state.withLock { $0.starts }).log" }
  var hasCrashed: Bool { state.withLock { $0.process?.isRunning == false } }

  func upgrade() { state.withLock { $0.isOld = false } }
  func signal(_ signal: Int32) { state.withLock { $0.process?.kill(signal) } }

  func start(_ program: String, _ arguments: [String]) throws {
    state.withLock { $0.starts += 1 }
    let words = try (machine?.boot() ?? []) + [URL(fileURLWithPath: program).path] + arguments
    let process = try StartedNode("/usr/bin/env", arguments: words, logPath: logPath, attached: isNode)
    state.withLock { $0.process = process }
  }

  func stop(_ signal: Int32) async throws {
    guard let process = state.withLock({ $0.process.take() }) else { return }
    process.kill(signal)
    defer { process.kill(SIGKILL) }
    try await wait(for: "the end of \(name)", everyMilliseconds: 10) { !process.isRunning }
  }

  func ask<Value>(with key: AccountKey, _ work: (RialtoClient) async throws -> Value) async throws -> Value {
    try await ask(as: key.account, Credential(key), work)
  }

  func ask<Value>(
    as account: AccountID, _ credential: Credential, _ work: (RialtoClient) async throws -> Value
  ) async throws -> Value {
    let client = try await RialtoClient.connect(
      to: address, account: account, timeoutMilliseconds: 2_000, credential: credential)
    defer { Task { await client.close() } }
    return try await work(client)
  }
}
