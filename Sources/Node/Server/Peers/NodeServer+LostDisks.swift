import NIOCore
import Primitives
import Replica
import Wire

/// Finds out whether a majority of the disks is lost.
extension NodeServer {
  /// Called every second.
  func watchForLostDisks(at now: NIODeadline) {
    let view = runtime.replica.viewValue
    if runtime.replica.hearsMajority { lostDisks.replacement = nil }
    // A joiner of a restored cluster knows only the old founders at first.
    guard view.number > 0 || configuration.genesis.restores.isEmpty else { return }
    if configuration.wantsMembership, runtime.replica.member == nil, !runtime.replica.hearsMajority {
      lostDisks.note(configuration.key.publicKey, waitsAs: name, at: now)
      var body = ByteWriter()
      body.writeText(name)
      // Earlier versions end a link at a frame that they do not know.
      for (peer, link) in links.all where runtime.replica.rules(of: peer) ?? .first > .first {
        link.write(type: LostDisks.frameType, body: body.bytes)
        link.flush()
      }
    }
    // They count as heard for a moment after their first frames.
    let setBack =
      !runtime.replica.hearsMajority || access.roster.isMajority(parted.setBack) ? parted.setBack : []
    if lostDisks.review(view, linked: links.connectedKeys, setBack: setBack, at: now),
      let text = lastingObstacle
    {
      logger.critical("\(text)")
    }
  }

  func noteIfReplaced(_ refusal: Refusal) {
    guard refusal.code == .cluster, refusal.text.contains(Refusal.restoreWords), !runtime.replica.hearsMajority
    else { return }
    lostDisks.replacement = refusal.text
  }

  func receiveLostDisk(_ body: ByteBuffer, from key: PublicKey) throws(CodecError) {
    let name = try Array(body.readableBytesView).decode { (reader) throws(CodecError) in
      try reader.readText("name", max: Limits.nameBytesMax)
    }
    lostDisks.note(key, waitsAs: name, at: .now())
  }
}
