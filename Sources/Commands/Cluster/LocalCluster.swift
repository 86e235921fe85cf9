import ArgumentParser
import Flow
import Foundation
import RialtoClient
import Synchronization

package final class LocalCluster: Sendable {
  package let directory: ClusterDirectory
  private let processes = Mutex<[(name: String, process: NodeProcess)]>([])

  package init(directory: ClusterDirectory) { self.directory = directory }

  package var names: [String] { processes.withLock { $0.map(\.name) } }

  package func startAll(_ count: Int, further: [String] = []) async throws {
    for name in ClusterDirectory.names(count) { try await start(name, further: further) }
  }

  package func start(_ name: String, further: [String] = []) async throws {
    _ = try await directory.start(name, attached: true, further: further) { process in
      processes.withLock { $0.append((name, process)) }
    }
  }

  /// Starts one more node, which joins.
  package func add(_ name: String, further: [String] = []) async throws {
    try directory.add(name)
    defer { directory.release() }
    try await start(name, further: further)
  }

  package func forget(_ name: String) throws {
    processes.withLock { list in list.removeAll { $0.name == name } }
    try directory.remove(name)
  }

  package func process(_ name: String) -> NodeProcess? {
    processes.withLock { list in list.first { $0.name == name }?.process }
  }

  package func signal(_ name: String, _ signal: Int32) { process(name)?.kill(signal) }

  package func kill(_ name: String) {
    let process = process(name)
    process?.kill(SIGKILL)
    process?.wait()
  }

  package func restart(_ name: String) async throws {
    let process = try await directory.start(name, attached: true)
    processes.withLock { list in
      if let place = list.firstIndex(where: { $0.name == name }) { list[place].process = process }
    }
  }

  package func connect(_ name: String, account: AccountID) async throws -> RialtoClient {
    // Somebody else may have restarted it.
    let own = process(name)
    let place = own?.isRunning == true ? own?.address : directory.node(name).running?.address ?? own?.address
    guard let address = place.flatMap(Address.init) else {
      throw CommandError("there is no node \(name)")
    }
    return try await NodeConnector.connect(to: address, account: account)
  }

  /// Connects to every node; waits for those that have just been started.
  package func connectAll(account: AccountID) async throws -> [RialtoClient] {
    var clients: [RialtoClient] = []
    for name in names { clients.append(try await connectWhenReady(name, account: account)) }
    return clients
  }

  /// A node that does not get ready says why to whoever gives it an order.
  func connectWhenReady(_ name: String, account: AccountID) async throws -> RialtoClient {
    let client = try await connect(name, account: account)
    _ = try await poll(seconds: 20) { try await client.status().ready ? true : nil }
    return client
  }

  package func end(removing: Bool) async {
    let running = processes.withLock { $0.map(\.process) }
    for process in running {
      process.kill(SIGINT)
      // One that stands still would not hear it.
      process.kill(SIGCONT)
    }
    for process in running {
      for _ in 0..<300 where process.isRunning { try? await Task.sleep(for: .milliseconds(10)) }
      process.kill(SIGKILL)
      process.wait()
    }
    // Those that somebody else has added or restarted meanwhile, from the page for example.
    if !running.isEmpty, let names = try? directory.settings().names { _ = try? await directory.stop(names) }
    if removing { try? FileManager.default.removeItem(atPath: directory.path) }
  }
}

/// Remembers that the user pressed Ctrl-C, and tells whoever has to stop for it.
package final class Interruption: Sendable {
  private struct State {
    var isInterrupted = false
    var handler: (@Sendable () -> Void)?
  }
  private let state = Mutex(State())

  package init() {}

  package var isInterrupted: Bool { state.withLock { $0.isInterrupted } }

  package func interrupt() {
    let handler = state.withLock { state in
      state.isInterrupted = true
      return state.handler
    }
    handler?()
  }

  package func onInterrupt(_ handler: @escaping @Sendable () -> Void) {
    let isLate = state.withLock { state in
      state.handler = handler
      return state.isInterrupted
    }
    if isLate { handler() }
  }

  package func cancels<Value: Sendable>(_ work: @escaping @Sendable () async throws -> Value) async throws -> Value {
    let task = Task { try await work() }
    onInterrupt { task.cancel() }
    return try await task.value
  }

  /// Runs `work`. The first signal that would end this process cancels it instead.
  /// - Parameters:
  ///   - prepare: runs first, and to its end: a signal that comes meanwhile cancels `work`.
  ///   - cleanUp: for what it has left behind, if it was cancelled.
  /// - Throws: `ExitCode.notGood` then; else what `work` throws.
  package static func cancelling<Value: Sendable>(
    _ work: @escaping @Sendable () async throws -> Value, cleanUp: () async throws -> Void,
    prepare: () throws -> Void = {}
  ) async throws -> Value {
    let interruption = Interruption()
    let signals = StopSignals { _ in interruption.interrupt() }
    defer { signals.cancel() }
    try prepare()
    let result: Result<Value, any Error>
    do { result = .success(try await interruption.cancels(work)) } catch { result = .failure(error) }
    guard interruption.isInterrupted else { return try result.get() }
    try await cleanUp()
    throw ExitCode.notGood
  }
}

package final class Acknowledged: Sendable {
  package typealias Order = (dot: Dot, account: AccountID, id: UInt64)
  private let orders = Mutex<[Order]>([])

  package var all: [Order] { orders.withLock { $0 } }

  package func add(_ operation: FlowOperation, _ acceptance: Acceptance) {
    guard operation.kind.isOrder else { return }
    orders.withLock { $0.append((acceptance.dot, operation.account ?? ClusterRun.account, operation.id)) }
  }
}
