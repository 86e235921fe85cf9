import EventLog
import OrderBook
import Primitives

/// The accounts whose commands have become final, through any node, and which of those commands were expensive.
package struct AccountActivity: Sendable {
  /// More than a turn finalises. It bounds the memory of a replica whose host never asks.
  private static let chargesMax = 4_096

  /// The account of the newest command, and the last other one before it.
  package private(set) var newest: AccountID?
  package private(set) var other: AccountID?
  /// The cost of accounts' own orders beyond that of an ordinary entry, measured in plain commands. An account's stops
  /// count as its own, whichever entry runs them.
  package private(set) var charges: [(account: AccountID, surplus: Int)] = []
  init() {}

  @inline(__always) mutating func note(_ account: AccountID, surplus: Int) {
    if account != newest { (other, newest) = (newest, account) }
    charge(account, surplus: surplus)
  }

  @inline(__always) mutating func charge(_ account: AccountID, surplus: Int) {
    if surplus > 0, charges.count < Self.chargesMax { charges.append((account, surplus)) }
  }

  @inline(__always) mutating func note(_ entry: UnsafePointer<PackedEntry>, of batch: Batch, effort: Int) {
    guard !entry.pointee.isFill,
      let account = entry.pointee.otherPlace == nil ? entry.pointee.accountID : Self.sender(of: entry, in: batch)
    else { return }
    note(account, surplus: Effort.surplus(effort, entries: 1))
  }

  /// Nil for the entries of nodes and admins.
  @inline(never) private static func sender(of entry: UnsafePointer<PackedEntry>, in batch: Batch) -> AccountID? {
    switch batch.entries[Int(entry.pointee.entryDot.sequence - batch.firstSequence)].payload {
    case .command(.transfer(let transfer)): transfer.idOwner
    case .command(let command): command.account
    case .fill, .checkpoint: nil
    }
  }
}

/// A number of commands, and their extra cost, measured in plain commands.
package typealias Load = (commands: Int, surplus: Int)

/// The information that a host needs to serve accounts round robin.
extension Replica {
  /// The activity since the last call.
  package mutating func takeActivity() -> AccountActivity {
    exchange(&clients.activity, with: AccountActivity())
  }

  /// The milliseconds since the account's cancel-after has last fired; nil if it has not done so lately. A timer that
  /// is due counts as fired.
  package func millisecondsSinceCancelAfter(of account: AccountID, _ clocks: LogicalTime) -> UInt64? {
    let stamp = max(clock.proposal(), Stamp(milliseconds: time(clocks).wallMilliseconds))
    return orderedLog.engine.lastFiring(of: account, asOf: stamp).map {
      stamp.milliseconds - min(stamp, $0).milliseconds
    }
  }

  /// Whether this turn has budget left for a dry run.
  package var mayTry: Bool { budget.dryRuns > 0 }

  /// Applies commands to the book and rolls them back, to learn their cost before every node has to pay it.
  ///
  /// The result is an estimate, since other entries may precede them. The dry run ends early when the turn's budget is
  /// spent, or once the commands and their surplus fill `room`, but never within a group. Work for other accounts'
  /// stops counts here, because it delays everybody just as much.
  /// - Precondition: `isReady`; groups are complete.
  package mutating func dryRun(_ runs: [ArraySlice<EngineCommand>], room: Int) -> Load {
    guard let me, mayTry else { return (0, 0) }
    let (mark, work) = (orderedLog.engine.undoMark, orderedLog.engine.work)
    var stamp = max(clock.proposal(), orderedLog.engine.newestKey.stamp)
    var sequence = orderedLog.engine.appliedSequence(me)
    var (count, effort, surplus) = (0, 0, 0)
    var tape = EventTape()
    for command in runs.joined() {
      count += 1
      guard isWorthTrying(command), !orderedLog.engine.isDamaged, !clock.isTooFarAhead(command.targetStamp) else {
        continue
      }
      (stamp, sequence) = (Stamp(max(stamp, command.targetStamp).value + 1), sequence + 1)
      orderedLog.engine.estimate(command.canonical, at: Dot(origin: me, sequence: sequence), stamp: stamp, into: &tape)
      effort = Effort.of(work: orderedLog.engine.work - work, words: tape.end)
      surplus = Effort.surplus(effort, entries: count)
      if effort >= budget.dryRuns || surplus > 0 && count + surplus >= room, command.followers == 0 { break }
    }
    orderedLog.engine.rollback(to: mark)
    budget.dryRuns -= effort
    // Commands that are refused can be tried in every turn, so some of the turn stays for the log.
    budget.applying = min(budget.applying, max(budget.applying - surplus * Effort.ofCommand, Effort.perTurnMax / 4))
    return (count, surplus)
  }

  /// Only matching can be expensive again and again. A cancel-all costs no more than placing its orders did.
  private func isWorthTrying(_ command: EngineCommand) -> Bool {
    switch command {
    case .order, .amend, .cancel, .list, .replace: true
    case .instrument, .cancelAll, .transfer, .change, .cancelAfter, .tick, .rememberIDs, .rememberTransfers,
      .lockPayouts, .reconcile,
      .adoptRules, .account:
      false
    }
  }
}
