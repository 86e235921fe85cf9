/// Limits that several modules need. Every other limit is declared next to the code that it limits. Names include the
/// units.
public enum Limits {
  // Values
  public static let priceTicksMax: Int64 = 1 << 62
  public static let quantityLotsMax: Int64 = 1 << 62
  /// Ticks × lots that a market order may name instead of a quantity.
  public static let quoteValueMax: Int64 = 1 << 62
  /// Slices in which an iceberg may show its quantity. An order that meets many icebergs goes through all of them.
  public static let icebergSlicesMax: Int64 = 1_000
  public static let symbolBytesMax = 16
  public static let clientOrderIDBytesMax = 36
  public static let instrumentsMax = 4_096
  /// Numbers that an origin can have wherever one is written.
  public static let originsMax = 65_536
  public static let membersMax = 128
  /// Accounts that may have terms of their own.
  package static let accountsWithTermsMax = 1_000_000
  /// The highest number of a view, far from where arithmetic on it could overflow.
  package static let viewsMax = 1 << 31

  // Ledger
  public static let assetsMax = 8_192
  /// Remembered transfer ids, which are in memory and in every snapshot. Deposits are refused from here on.
  public static let transfersMax = 6_000_000
  /// In protocol version 5, withdrawals continue up to this limit. `LedgerLimitTests` shows that this many fit a
  /// snapshot.
  public static let transfersForWithdrawalsMax = 7_000_000
  /// Payments are refused from here on, so that no account can use up the ids that withdrawals need.
  public static let transfersForPaymentsMax = 5_000_000
  /// Accounts that have a cancel-after at one time.
  public static let cancelAftersMax = 65_536
  public static let cancelAfterMillisecondsMax: UInt64 = 86_400_000

  // Log
  public static let batchEntriesMax = 4_096
  public static let batchBytesMax = 256 * 1024
  /// Entries that may be applied, or wait to be applied, above the final key; beyond it orders are refused.
  public static let tentativeEntriesMax = 1_000_000
  /// Client order ids are remembered for this long, measured by entry timestamps.
  public static let clientOrderIDWindowMilliseconds: UInt64 = 600_000
  /// And at most this many of them.
  public static let clientOrderIDsMax = 1_000_000
  /// The most ids that can refer to one order: its client order id, its original id, and the ids of duplicates. Further
  /// ids do not resolve.
  public static let namesPerOrderMax = 16

  /// Entries of a void tail that are sent again in one turn, or in one frame.
  public static let resubmittedPerTurnMax = 2_048
  /// Void tails that wait to be sent again: a node that is sealed again and again before it is done has several.
  public static let voidTailsMax = 1_024

  // Attestations
  /// Entries of one turn that a node publishes on its own: fills and attestations of checkpoints.
  public static let publishedPerTurnMax = 4_096
  /// Derived fills that wait for their entries, of all homes; beyond it the oldest of a home are not compared any more.
  public static let unpublishedFillsMax = 1_000_000
  /// How many published fills of a home are remembered, to distinguish a duplicate from an error. It also limits how
  /// far out of order a fill may arrive.
  public static let comparedFillsMax = 4_096
  /// Checkpoints that wait to be attested; beyond it the oldest are passed over, since a later one covers them.
  public static let unattestedCheckpointsMax = 256

  // Snapshots
  /// Bytes of a piece, which is what one frame carries and one row of a store holds.
  public static let snapshotPieceBytes = 128 * 1024
  /// Bytes of a whole snapshot.
  public static let snapshotBytesMax = 1 << 30
  /// How many a node keeps: should one be damaged, there is another.
  public static let snapshotGenerations = 2
  /// One more snapshot is kept while the history tables lack entries that the other snapshots cover.
  public static let snapshotsMax = 3

  // Clocks
  /// A timestamp further ahead of the node's time than this is quarantined.
  public static let stampAheadMillisecondsMax: UInt64 = 500

  // Frames
  public static let handshakeFrameBytesMax = 4 * 1024
  public static let peerFrameBytesMax = 1024 * 1024
  public static let clientFrameBytesMax = 256 * 1024
  public static let requestsPerFrameMax = 4_096
  public static let addressBytesMax = 255
  public static let reasonBytesMax = 255
  public static let nameBytesMax = 32

  // Queues
  /// Bytes that may wait unsent for one peer before pushes to it stop; it is served from the log later.
  public static let peerQueueBytesMax = 4 * 1024 * 1024
  /// Bytes that may wait unsent for one client before it is dropped.
  public static let clientQueueBytesMax = 16 * 1024 * 1024
  /// Requests that the client library leaves unanswered on a connection; more wait on its side.
  public static let clientRequestsInFlightMax = 65_536
  /// Bytes of batches that one delta may carry in a round.
  public static let deltaBytesPerRoundMax = 1024 * 1024
  /// Batches, and bytes of them, that wait at most to go to a peer together.
  public static let pushesTogetherMax = 256
  public static let pushBytesTogetherMax = 256 * 1024
  /// Batches that wait for an earlier one of their origin.
  public static let orphanBatchesPerOriginMax = 256
  public static let connectionsMax = 1_024
  public static let peerAddressesMax = 256
}
