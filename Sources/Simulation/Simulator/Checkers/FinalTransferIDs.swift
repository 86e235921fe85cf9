import OrderBook
import Primitives

/// An independent model of the transfer ids that are taken, computed only from final entries.
///
/// It does not know exactly when the book forgets an id. The book may do so at the first command that finds the
/// transfer older than the retention. Once the transfer is a second older still, the book must forget it, or an earlier
/// one, with each command. Neither holds while payouts are locked, nor for the commands that lock and unlock them.
struct FinalTransferIDs {
  private static let daySeconds: UInt64 = 86_400
  private static let graceMilliseconds: UInt64 = 1_000

  private struct Name: Hashable {
    var owner: AccountID?
    var id: TransferID
  }

  /// The transfers that took an id, oldest first. Their times are those of `clockMilliseconds`.
  private var uses: [(dot: Dot, milliseconds: UInt64)] = []
  /// The index of each id's newest use. Looked up only.
  private var useByName: [Name: Int] = [:]
  /// This many uses may be forgotten.
  private var expired = 0
  /// This many uses must be forgotten.
  private var overdue = 0
  private var retentionSeconds: UInt64 = 0
  private var locks: [Incident] = []
  private var reconciliations: [Incident] = []
  private var newestCommand: Stamp?
  /// The sum of the times between commands. Each of them counts as a day at most.
  private var clockMilliseconds: UInt64 = 0
  /// How many transfers took an id that had expired.
  private(set) var reuses = 0

  /// Whether a retention is set, and payouts are not locked.
  var forgets: Bool { retentionSeconds != 0 && locks.allSatisfy(reconciliations.contains) }

  /// Takes the next entry.
  /// - Returns: what is wrong with it.
  mutating func follow(_ item: FinalEntry) -> String? {
    guard let command = item.entry.command else { return nil }
    advance(to: item.entry.stamp)
    if forgets, !command.isOfIncident { expire() }
    switch command {
    case .transfer(let transfer): return judge(transfer, item)
    case .rememberTransfers(let seconds) where item.rejection == nil: retentionSeconds = seconds
    case .lockPayouts(let incident) where item.rejection == nil: locks.append(incident)
    case .reconcile(let incident) where item.rejection == nil: reconciliations.append(incident)
    default: break
    }
    return nil
  }

  private mutating func advance(to stamp: Stamp) {
    let before = exchange(&newestCommand, with: stamp) ?? stamp
    let skippedSeconds = max(stamp.second - before.second, Self.daySeconds) - Self.daySeconds
    clockMilliseconds += stamp.milliseconds - before.milliseconds - skippedSeconds * 1_000
  }

  private mutating func expire() {
    let retention = retentionSeconds * 1_000
    while expired < uses.count, age(of: expired) > retention { expired += 1 }
    if overdue < expired, age(of: overdue) >= retention + Self.graceMilliseconds { overdue += 1 }
  }

  private func age(of use: Int) -> UInt64 { clockMilliseconds - uses[use].milliseconds }

  private mutating func judge(_ transfer: Transfer, _ item: FinalEntry) -> String? {
    let name = Name(owner: transfer.idOwner, id: transfer.id)
    if let use = useByName[name] {
      let past = "transfer \(transfer.id) was decided as \(uses[use].dot), \(age(of: use)) ms ago"
      let rule = forgets ? "the retention is \(retentionSeconds) s" : "the book may forget nothing"
      if item.isRepeatedTransfer { return use < overdue ? "\(past), and is still called a repeat; \(rule)" : nil }
      guard use < expired else { return "\(past), and is decided again; \(rule)" }
      reuses += 1
    } else if item.isRepeatedTransfer {
      return "transfer \(transfer.id) is called a repeat, but its id is new"
    }
    useByName[name] = uses.count
    uses.append((item.dot, clockMilliseconds))
    return nil
  }
}
