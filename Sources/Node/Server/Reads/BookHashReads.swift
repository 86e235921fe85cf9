import NIOCore
import Replica
import RialtoClient

/// Serves the reads whose answer includes the book hash. The hash may first have to be brought up to date.
final class BookHashReads: NodePart {
  let driver: ReplicaDriver
  private let reads: Gatekeeper
  private var pause = HashPause()

  init(_ driver: ReplicaDriver, _ reads: Gatekeeper) {
    (self.driver, self.reads) = (driver, reads)
  }

  var pausesMatching: Bool { pause.isOn }

  /// Whether a read may name the book hash now. It may do a slice for that.
  func isReady() -> Bool {
    reads.gate.count(at: .bookHash) == 0 && pause.restEnd <= .now() && replica.prepareBookHash()
  }

  /// The requirements of a read whose answer includes the book hash.
  func needs(of book: BookState) -> ReadNeeds {
    ReadNeeds(book: book, worker: isReady() ? nil : .bookHash)
  }

  /// Does a slice or a read. Called in every turn.
  func serve() {
    let waiting = reads.gate.count(at: .bookHash)
    guard waiting > 0 else { return }
    driver.meter.begin(.reads)
    let mayRead = pause.allowsRead(of: waiting, at: .now()) { replica.prepareBookHash() }
    replica.setMatching(paused: pause.isOn)
    if mayRead { reads.serve(.bookHash, countMax: 1) }
    // A tick ends the rest.
    if pause.isOn || mayRead { _ = driver.waits(until: .now() + TimeSlicer.pause) }
  }
}
