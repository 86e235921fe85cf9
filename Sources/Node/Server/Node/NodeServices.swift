import Logging
import NIOCore
import Replica
import Runtime

/// All that a node does beside the path of an order: it starts, makes links, answers queries, and keeps its history.
///
/// Its parts own their state, and the extensions connect them with the server. Everything runs on the server's event
/// loop, so a loop that grows with the data belongs in `Server`, which is always optimised.
final class NodeServices: NodeDelegate, @unchecked Sendable {
  let server: NodeServer
  let configuration: NodeConfiguration
  let loop: any EventLoop
  let logger: Logger
  /// Tells this process from others with the same key.
  let boot = UInt64.random(in: 1 ... .max)
  let started = NIODeadline.now()

  let dials: DialHistory
  let keyExchange: SharedKeyExchange?
  /// The content of the node's `AddressFile`; nil if it keeps none.
  var savedAddresses: AddressFile?

  let inspector: NodeInspector
  let peerQueries: PeerQueries
  let tableRepair: TableRepair
  let pruner: HistoryPruner
  let fetcher: HistoryFetcher
  let adminFetcher: AdminFetcher

  /// The newest backup that a client has asked for.
  var backup: BackupSender?
  /// The content of the node's `LastBackupFile`.
  var lastBackupMilliseconds: UInt64 = 0

  /// Becomes the server's delegate.
  init(_ server: NodeServer) {
    self.server = server
    (configuration, loop, logger) = (server.configuration, server.loop, server.logger)
    dials = DialHistory(logger: logger)
    keyExchange = server.sharesKeys ? SharedKeyExchange(configuration, access: server.access) : nil
    inspector = NodeInspector(name: configuration.name)
    peerQueries = PeerQueries(configuration, group: server.group)
    tableRepair = TableRepair(server.disk, server.tables, server.reads, peerQueries, logger: logger)
    pruner = HistoryPruner(server.disk, configuration)
    fetcher = HistoryFetcher(server.disk, peerQueries, logger: logger)
    adminFetcher = AdminFetcher(server.disk, peerQueries, logger: logger)
    server.delegate = self
  }

  var runtime: Runtime<NodeServer> { server.runtime }
  /// In a checkout each use allocates, so code that runs on a timer uses `runtime.replica`.
  var replica: Replica {
    _read { yield server.replica }
    _modify { yield &server.replica }
  }

  var hasWorkForTicks: Bool {
    backup?.isUnderWay == true || fetcher.isFetching || pruner.isPruning || inspector.isWaiting
  }

  func closeFiles() { keyExchange?.file.close() }
}
