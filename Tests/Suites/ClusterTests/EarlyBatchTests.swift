import EventLog
import OrderBook
import Primitives
import RialtoClient
import Storage
import TestSupport
import Testing

/// A node that catches up stores the batches of a new origin before it stores the view that admits that origin. The
/// node must recover if it is killed between the two writes.
@Suite(.takesTurns, .endsIfItHangs) struct EarlyBatchTests {
  /// Stops n1 and stores the first batch of an origin that its view lacks.
  private func storeEarlyBatch(_ cluster: TestCluster) async throws {
    try await cluster.startAll()
    let instrument = try await cluster.defineInstrument()
    let stamp = try await cluster.connect("n1").accepted(.limit(instrument, .buy, 5, 1)).stamp
    try await cluster.stop("n1")
    var builder = BatchBuilder(origin: OriginIndex(7), firstSequence: 1)
    builder.append(Entry(stamp: stamp, payload: .command(.limit(instrument, .sell, 9, 1))))
    let bytes = builder.canonicalBytes()
    let hash = HashChain.link(previous: SHA256().hash(Array("its chain's start".utf8)), bytes: bytes, SHA256())
    let key = cluster.key("n1")
    let store = try Store.open(
      directory: cluster.directory("n1"),
      identity: StoreIdentity(cluster: cluster.genesis.clusterID, node: key.publicKey.nodeID))
    defer { store.close() }
    try store.log.commit(batches: [
      Batch(
        origin: builder.origin, firstSequence: 1, entries: builder.entries, bytes: bytes, hash: hash, view: 1,
        signature: key.sign(hash.bytes))
    ])
  }

  @Test func batchesOfAnOriginThatNoStoredViewAdmitsAreNoDamage() async throws {
    try await withCluster(1) { cluster in
      try await storeEarlyBatch(cluster)
      for command in ["verify", "log", "replay"] {
        let run = try await rialto(command, cluster.directory("n1"))
        #expect(
          run.code == 0 && (run.output + run.errors).contains("origin 7 is in no view"), "\(command): \(run)")
      }
      try await cluster.startAll()
      #expect(try await cluster.connect("n1").status().restingOrders == 1)
      #expect(!cluster.log.contains("damage") && !cluster.log.contains(" error "), "\(cluster.log.all)")
      #expect(cluster.log.contains("1 batch of origin 7"))
    }
  }
}
