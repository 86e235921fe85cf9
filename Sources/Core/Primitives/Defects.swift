/// Faults that can be built into a replica on purpose, so that the simulator can show that it sees them.
///
/// Nothing outside this package can ask for one, and a node never does. Each is looked at where it costs nothing.
package struct Defects: OptionSet, Hashable, Sendable {
  package let rawValue: UInt64
  package init(rawValue: UInt64) { self.rawValue = rawValue }

  // Asked for every entry: what the protocol would offer other modules are generic calls.
  package var isEmpty: Bool { rawValue == 0 }
  package func contains(_ member: Defects) -> Bool { rawValue & member.rawValue == member.rawValue }

  /// Acknowledges to clients before the sync.
  package static let acknowledgesBeforeSync = Defects(rawValue: 1 << 0)
  /// Sends a batch before its author's sync, whatever its disk says of that.
  package static let sendsBeforeSync = Defects(rawValue: 1 << 1)
  /// Digests name what is held instead of what is applied.
  package static let digestOfHeld = Defects(rawValue: 1 << 2)
  /// A late entry is applied where it arrives, not where it belongs.
  package static let arrivalOrder = Defects(rawValue: 1 << 3)
  /// Now and then a rollback is left out, and what is late is applied on top.
  package static let dropsRollback = Defects(rawValue: 1 << 4)
  /// Undo leaves a stop out that it should put back.
  package static let undoForgetsStop = Defects(rawValue: 1 << 5)
  /// The codec loses what an iceberg displays.
  package static let codecLosesDisplay = Defects(rawValue: 1 << 6)
  /// Gossip never speaks again to a peer whose link was down.
  package static let forgetsPeer = Defects(rawValue: 1 << 7)
  /// A checkpoint's book is hashed as it is, tentative entries included.
  package static let checkpointIncludesTentative = Defects(rawValue: 1 << 8)
  /// One fill in 200 is not published by the taker's home.
  package static let skipsFill = Defects(rawValue: 1 << 9)
  /// Now and then an attestation names another book.
  package static let liesInAttestation = Defects(rawValue: 1 << 10)
  /// What is below everybody's promises is called final, whoever has it on disk.
  package static let finalByPromisesAlone = Defects(rawValue: 1 << 11)
  /// A promise counts before the prefix that it covers is held.
  package static let beatBeforePrefix = Defects(rawValue: 1 << 12)
  /// Promises and acks of other views count.
  package static let untaggedBeats = Defects(rawValue: 1 << 13)
  /// A member that has promised to change the view goes on to beat and ack in it.
  package static let noWedge = Defects(rawValue: 1 << 14)
  /// A new member's stamps begin where its clock stands.
  package static let noFloor = Defects(rawValue: 1 << 15)
  /// An order of a void tail that is sent again takes effect although a cancel waits for its first dot.
  package static let resubmitsAfterCancel = Defects(rawValue: 1 << 16)
  /// An order of a void tail is sent again without its first dot.
  package static let forgetsFirstDot = Defects(rawValue: 1 << 17)
  /// What of a void tail was not sent again before a restart never is.
  package static let forgetsVoidTail = Defects(rawValue: 1 << 18)
  /// Nobody's word is passed on to those who do not hear it.
  package static let noRelay = Defects(rawValue: 1 << 19)
  /// A node goes by its own clock, however far it is from the others'.
  package static let ownClockAlone = Defects(rawValue: 1 << 20)
  /// Who starts from a snapshot does not know which fills wait to be published.
  package static let snapshotForgetsFills = Defects(rawValue: 1 << 21)
  /// Nobody looks whether the book in memory is what was hashed.
  package static let noScrub = Defects(rawValue: 1 << 22)
  /// A replica that knows its book to be wrong goes on taking orders.
  package static let servesWhileRebuilding = Defects(rawValue: 1 << 23)
  /// A book that was made anew is believed at once, whatever it was made of.
  package static let believesRebuild = Defects(rawValue: 1 << 24)
  /// Who attests another checkpoint is accused, whoever of the two is wrong.
  package static let accusesAtOnce = Defects(rawValue: 1 << 25)
  /// A book is called rebuilt as it is.
  package static let rebuildsNothing = Defects(rawValue: 1 << 26)
  /// Who starts goes by what the clocks show, and not by the time that the others go by.
  package static let startsByClocks = Defects(rawValue: 1 << 27)
  /// A start believes the history, whatever the log has lost of it.
  package static let believesHistory = Defects(rawValue: 1 << 28)
  /// A start reads its log once, though a part of it is damaged: what was final was final.
  package static let readsLogOnce = Defects(rawValue: 1 << 29)
  /// Everything that was stamped before a restart is final after it.
  package static let believesClockAtStart = Defects(rawValue: 1 << 31)
  /// The batch after a damaged one is taken for sound.
  package static let believesNextBatch = Defects(rawValue: 1 << 30)
  /// A node writes on as the origin that it was, although a batch may have left that its disk has lost.
  package static let continuesTerm = Defects(rawValue: 1 << 32)

  /// Those of how a node finds damage and what it does about it. With any other one, a book is damaged by design, and
  /// nothing is done.
  package static let ofHealth: Defects = [
    .digestOfHeld, .noScrub, .servesWhileRebuilding, .believesRebuild, .accusesAtOnce, .rebuildsNothing,
    .believesNextBatch,
  ]
}
