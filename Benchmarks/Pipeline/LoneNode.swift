import EventLog
import Gossip
import Membership
import OrderBook
import Primitives
import Replica
import Runtime
import Simulator

/// A cluster of one member without clients, whose disk completes every write immediately. It consists of the replica
/// core, and of a host that carries out the core's effects.
final class LoneNode: Host {
  private static let startTicksMax = 100

  let runtime: Runtime<LoneNode>
  let disk = SimulatedDisk()
  var time = LogicalTime(wallMilliseconds: PipelineFlow.startMilliseconds, monotonicMicroseconds: 0)
  /// The entries that became final in the last `submit`, if they are kept.
  private(set) var final = AppliedRun()

  /// - Parameter append: is given each batch that belongs into the log.
  init(keepsFinalRun: Bool = true, append: @escaping (Batch) -> Void = { _ in }) {
    let key = PipelineFlow.key
    let member = Genesis.Member(publicKey: key.publicKey, name: "n1", token: StoreToken(1))
    guard let genesis = try? Genesis(members: [member]) else { preconditionFailure("one member makes a cluster") }
    let records = ViewRecords(store: StoreToken(1), genesis: Decision(genesis: genesis), publicKey: key.publicKey)
    let settings = ReplicaConfiguration(
      cluster: genesis.clusterID, records: records, name: "n1", listenAddress: "127.0.0.1:1", seeds: [],
      bootMilliseconds: PipelineFlow.startMilliseconds, seed: 1)
    runtime = Runtime(settings, signatures: key)
    runtime.attach(self)
    runtime.replica.keepsFinalRun = keepsFinalRun
    disk.onWrite = { write in
      write.batches.forEach(append)
      return .durable
    }
    runtime.input(.recovered)
    adoptRules()
  }

  /// Ticks until the node has adopted the newest rules, as every new cluster does before it takes orders.
  private func adoptRules() {
    for _ in 0..<Self.startTicksMax where runtime.replica.adoptedRules < .newest {
      runtime.input(.tick)
      runtime.endTurn()
      pass()
    }
    precondition(runtime.replica.adoptedRules == .newest, "an only member adopts the newest rules at once")
  }

  /// Takes these commands, and makes them final.
  func submit(_ commands: [EngineCommand]) {
    final = AppliedRun()
    runtime.input(
      .submit(Submission(session: SessionID(1), firstRequest: 1, commands: commands, wantsReports: false)))
    repeat { runtime.endTurn() } while runtime.replica.hasBacklog
    if runtime.replica.keepsFinalRun { final = runtime.replica.takeFinalRun() }
  }

  /// Lets time pass as from one batch to the next.
  func pass() {
    time.wallMilliseconds += PipelineFlow.batchMilliseconds
    time.monotonicMicroseconds += PipelineFlow.batchMilliseconds * 1_000
  }

  // MARK: Host

  var isRunning: Bool { true }
  func now() -> LogicalTime { time }
  func newToken() -> StoreToken { StoreToken(1) }
  func becameFinal() {}
  func halt(_ reason: String) { preconditionFailure(reason) }

  // Nobody is there.
  func readSoon(_ reading: LogReading) {}
  func send(_ message: PeerMessage, to peer: PeerIndex) {}
  func dial(_ address: String) {}
  func disconnect(_ peer: PeerIndex, reason: String) {}
  func flush() {}
  func accepted(_ session: SessionID, firstRequest: UInt64, first: Dot, stamps: [Stamp]) {}
  func refused(_ session: SessionID, firstRequest: UInt64, count: Int, _ reason: RefusalReason) {}
  func report(_ reports: [OrderReport], to session: SessionID) {}
  func noticed(_ notice: Notice) {}
  func noticed(_ event: RuntimeEvent) {}
  func willReadLog() {}
  func mustRecover() {}
  func left() {}
  func handedOver() {}
}
