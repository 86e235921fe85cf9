import CommandSupport
import Foundation
import RialtoClient
import Synchronization

package final class LocalCluster: Sendable {
  package let directory: ClusterDirectory
  private let processes = Mutex<[(name: String, process: StartedNode)]>([])
  /// The member list with which the first node has started.
  private let genesis = Mutex<Data?>(nil)

  package init(directory: ClusterDirectory) { self.directory = directory }

  /// Whether somebody has deleted the directory and made another cluster in it, which is not this object's to use.
  private var isReplaced: Bool {
    guard let own = genesis.withLock({ $0 }), let found = FileManager.default.contents(atPath: directory.genesisPath)
    else { return false }
    return own != found
  }

  private func expectNotReplaced() throws {
    if isReplaced { throw CommandError("\(directory.path) was removed, and holds another cluster now") }
  }

  package var names: [String] { processes.withLock { $0.map(\.name) } }

  /// - Parameter further: more arguments for the node of each name.
  package func startAll(_ count: Int, further: @escaping @Sendable (String) -> [String] = { _ in [] }) async throws {
    try await ClusterStart.run(ClusterDirectory.names(count)) { name in
      try await self.start(name, further: further(name))
      return true
    }
    processes.withLock { list in list = list.sorted(byName: \.name) }
  }

  package func start(_ name: String, further: [String] = []) async throws {
    genesis.withLock { $0 = $0 ?? FileManager.default.contents(atPath: directory.genesisPath) }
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

  package func process(_ name: String) -> StartedNode? {
    processes.withLock { list in list.first { $0.name == name }?.process }
  }

  package func signal(_ name: String, _ signal: Int32) { process(name)?.kill(signal) }

  func kill(_ name: String) {
    let process = process(name)
    process?.kill(SIGKILL)
    process?.wait()
  }

  package func restart(_ name: String, further: [String] = []) async throws {
    try expectNotReplaced()
    let process = try await directory.start(name, attached: true, further: further)
    processes.withLock { list in
      if let index = list.firstIndex(where: { $0.name == name }) { list[index].process = process }
    }
  }

  package func connect(_ name: String, account: AccountID) async throws -> RialtoClient {
    try expectNotReplaced()
    // Another command may have restarted it.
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

  /// Returns even if the node never gets ready: it then gives the reason when it refuses an order.
  func connectWhenReady(_ name: String, account: AccountID) async throws -> RialtoClient {
    // A status lists all members, so it costs more in a large cluster.
    let pause = max(10, 3 * names.count)
    let wait = StatusWait(seconds: 20, everyMilliseconds: pause) { try await self.connect(name, account: account) }
    return try await wait.until(\.ready).client
  }

  package func end(removing: Bool) async {
    let running = processes.withLock { $0.map(\.process) }
    for process in running {
      process.kill(SIGINT)
      // A paused process would not handle the signal.
      process.kill(SIGCONT)
    }
    for process in running {
      for _ in 0..<300 where process.isRunning { try? await Task.sleep(for: .milliseconds(10)) }
      process.kill(SIGKILL)
      process.wait()
    }
    if isReplaced { return }
    // Also stop the nodes that other commands have added or restarted, for example from the live page.
    if !running.isEmpty, let names = try? directory.settings().names { _ = try? await directory.stop(names) }
    if removing { try? FileManager.default.removeItem(atPath: directory.path) }
  }
}
