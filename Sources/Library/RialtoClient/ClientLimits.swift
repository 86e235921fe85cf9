/// Limits of the client protocol. They are derived from `Limits.clientFrameBytesMax`, so that the largest allowed
/// message fits in one frame.
public enum ClientLimits {
  /// Levels per side in a book answer or a market snapshot. Each takes at most 28 bytes, because prices are bounded.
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
  /// The longest time that a read may wait for a timestamp to become final.
  public static let waitMillisecondsMax: UInt64 = 60_000
  /// The maximum number of batches in one answer.
  public static let batchesMax = 1_024
  /// The bytes that the batches of one answer may take, including their framing.
  public static let batchBytesTarget = Limits.clientFrameBytesMax - 4_096
  /// The maximum size of the JSON text of a status or a list of peers.
  public static let jsonBytesMax = Limits.clientFrameBytesMax - 64
  /// The maximum size in bytes of a query about a node's history, and of its answer.
  public static let questionBytesMax = 1_024
  public static let inspectionBytesMax = Limits.clientFrameBytesMax - 64

  // The client library's own
  /// Updates buffered for the reader of `RialtoClient.updates`. Beyond this limit, the oldest are dropped and counted.
  public static let updatesBufferedMax = 65_536
  /// Market events buffered for the reader of one subscription. Beyond this limit, a fresh snapshot replaces them.
  public static let marketEventsBufferedMax = 4_096
  /// A subscription fails after this many consecutive resubscriptions that deliver no change.
  public static let recoveriesInARowMax = 8
  /// Submissions, queries and commands that may be queued behind the requests in flight.
  public static let commandsWaitingMax = 1_048_576
  /// Addresses of one host name that a client tries.
  public static let addressesPerNameMax = 32
  /// Trades or transfers that a stream may fetch from history after a reconnect. If it has missed more, the stream
  /// fails.
  public static let missedRowsMax = 262_144
  /// Lanes of one connection, besides that of its handshake.
  package static let lanesMax = 65_536
}
