import Replica
import RialtoClient

/// Keeps money from going to a mistyped asset or payee in a secure cluster. The book has no such rule.
///
/// A node that is behind may lack the instrument, the balance or the first copy of the transfer. So it refuses only
/// after a majority has confirmed that it is up to date.
final class TransferCheck: NodePart {
  private typealias Refused = (index: Int, refusal: RequestRefusal)

  private static let overtaken = RequestRefusal(
    .busy, "later commands have passed this one while a transfer before it was checked; send it again")

  let driver: ReplicaDriver
  private let orders: OrderIntake
  private let access: AccessControl
  private let reads: Gatekeeper

  init(_ driver: ReplicaDriver, _ orders: OrderIntake, _ access: AccessControl, _ reads: Gatekeeper) {
    (self.driver, self.orders, self.access, self.reads) = (driver, orders, access, reads)
  }

  func applies(to submit: SubmitRequest) -> Bool {
    access.policy.sharesKeys && submit.engineCommands.contains(where: \.takesAuthor)
  }

  /// Queues these commands of a request. From the first doubtful transfer on, they wait for the majority.
  /// - Parameter author: nil for a customer.
  func queue(_ runs: [Range<Int>], of submit: SubmitRequest, from session: ClientSession, author: Author?) {
    let all = Array(runs.joined())
    func add(_ indices: [Int]) {
      for run in indices.runs { orders.add(run, of: submit, from: session, author: author) }
    }
    func refuse(_ indices: [Int], _ refusal: RequestRefusal) {
      for run in indices.runs {
        session.refuse(submit.firstRequest + UInt64(run.lowerBound), count: run.count, refusal)
      }
    }
    func check() -> [Refused] { refusals(among: all, of: submit, session, isAdmin: author != nil) }

    guard let first = check().first?.index else { return add(all) }
    add(all.filter { $0 < first })
    let (held, lastRequest) = (all.filter { $0 >= first }, session.lastRequest)
    reads.admit(.majority(book: .fetching), for: session) { [self] _ in
      // A cancel-all must not miss an earlier order.
      guard session.lastRequest == lastRequest || held.allSatisfy({ submit.engineCommands[$0].isTransfer }) else {
        return refuse(held, Self.overtaken)
      }
      var refused = Set<Int>()
      for (index, refusal) in check() where index >= first && !refused.contains(index) {
        let indices = submit.isBlock ? held.filter { $0 >= index } : [index]
        refuse(indices, refusal)
        refused.formUnion(indices)
      }
      add(held.filter { !refused.contains($0) })
      driver.scheduleTurn()
    } orElse: {
      refuse(held, $0)
    }
  }

  private func refusals(
    among indices: [Int], of submit: SubmitRequest, _ session: ClientSession, isAdmin: Bool
  ) -> [Refused] {
    var (refused, known) = ([Refused](), Set<Asset>())
    for index in indices {
      let command = submit.engineCommands[index]
      if case .instrument(let instrument) = command, let funding = instrument.funding {
        session.definedAssets.formUnion([funding.base, funding.quote])
      }
      guard case .transfer(let transfer) = command, !transfer.isReconciliation else { continue }
      let refusal: RequestRefusal
      switch transfer.kind {
      case .deposit:
        let asset = transfer.asset
        if known.contains(asset) || session.definedAssets.contains(asset) || bookHas({ $0.uses(asset) })
          || session.forced.contains(transfer)
        {
          known.insert(asset)
          continue
        }
        refusal = RequestRefusal(unknown: asset)
      case .payment(let payee):
        if isAdmin || access.knows(payee) || bookHas({ $0.knows(payee) }) || session.forced.contains(transfer) {
          continue
        }
        refusal = RequestRefusal(unknown: payee, mayHaveKey: access.policy.awaitsKeys)
      case .withdrawal: continue
      }
      // The book answers a remembered id with its first outcome.
      if !bookHas({ $0.transfer(transfer.id, owner: transfer.idOwner) != nil }) { refused.append((index, refusal)) }
    }
    return refused
  }

  private func bookHas(_ isFound: (borrowing MatchingEngine) -> Bool) -> Bool {
    replica.healthState.serves && replica.withBook { isFound($0) }
  }
}

extension MatchingEngine {
  /// Whether somebody holds the asset, or a funded instrument names it.
  fileprivate func uses(_ asset: Asset) -> Bool {
    // The largest deposit fits only while the supply is zero.
    refusal(of: Transfer(.deposit, .max, asset, account: .fees, id: TransferID(UInt64(1)))) == .invalidAmount
      || listings.isFunded(in: asset)
  }

  /// Whether the account has a setting or a balance.
  fileprivate func knows(_ account: AccountID) -> Bool {
    usage(of: account).terms != AccountTerms() || !balances(of: account).isEmpty
  }
}

extension EngineCommand {
  fileprivate var isTransfer: Bool { if case .transfer = self { true } else { false } }
}

extension RequestRefusal {
  fileprivate init(unknown asset: Asset) {
    self.init(
      .notFound,
      "no funded instrument trades the asset \(asset), and nobody holds it; correct the asset, or define its "
        + "instrument first, or repeat the deposit with --force (force=true over HTTP). The id stays unused")
  }

  fileprivate init(unknown payee: AccountID, mayHaveKey: Bool) {
    let text = "account \(payee) has no key, balance or setting; check the payee's number. The id stays unused"
    self.init(mayHaveKey ? .notReady : .notFound, mayHaveKey ? Denial.staleKeys.refusal.text : text)
  }
}

extension [Int] {
  fileprivate var runs: [Range<Int>] { reduce(into: []) { $0.join($1..<$1 + 1) } }
}
