/// Limits of the client protocol. They are derived from `Limits.clientFrameBytesMax`, so that the largest allowed
/// message fits in one frame.
public enum ClientLimits {
  /// Levels of one side in a book answer or a market snapshot; 28 bytes each at worst, since prices are finite.
  public static let levelsPerSideMax = 4_096
  /// Changed levels in one market change.
  public static let levelChangesMax = 4_096
  /// Trades in one answer or market change; at most 80 bytes each.
  public static let tradesMax = 1_024
  /// Orders in one page of open orders; at most 240 bytes each.
  public static let ordersPerPageMax = 1_024
  /// Fills in one order's detail, and new fills in one update; at most 34 bytes each.
  public static let fillsMax = 4_096
  /// Updates in one frame.
  public static let updatesMax = 4_096
  /// A frame of updates is closed once it is longer than this.
  public static let updatesFrameBytesTarget = 64 * 1024
  /// How long a read may wait for a stamp.
  public static let waitMillisecondsMax: UInt64 = 60_000
  /// Batches in one answer; and their bytes, with what is about them.
  public static let batchesMax = 1_024
  public static let batchBytesTarget = Limits.clientFrameBytesMax - 4_096
  /// JSON text of a status or a list of peers.
  public static let jsonBytesMax = Limits.clientFrameBytesMax - 64
  /// Bytes of a question about a node's history, and of the answer.
  public static let questionBytesMax = 1_024
  public static let inspectionBytesMax = Limits.clientFrameBytesMax - 64

  // The client library's own
  /// Updates that wait for a reader of `RialtoClient.updates`; the oldest are dropped beyond it, and counted.
  public static let updatesBufferedMax = 65_536
  /// Market events that wait for a reader of one subscription; beyond it they give way to a fresh snapshot.
  public static let marketEventsBufferedMax = 4_096
  /// Resubscriptions in a row without one change delivered, before a subscription fails.
  public static let recoveriesInARowMax = 8
  /// Submissions, queries and commands that wait for room in flight.
  public static let commandsWaitingMax = 1_048_576
  /// Addresses of one host name that a client tries.
  public static let addressesPerNameMax = 32
  /// Trades or transfers that a stream fetches from history after a reconnect; beyond it the stream fails.
  public static let missedRowsMax = 262_144
  /// Lanes of one connection, besides that of its handshake.
  package static let lanesMax = 65_536
}
