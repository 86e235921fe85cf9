import EventLog
import RialtoClient

// Serves earlier clients, which take a batch with a newer entry for damage. A batch is signed, and `explain`
// and `diff` check that. `log` does not, so it gets the nearest entries where there are any.

extension EngineCommand {
  fileprivate var withoutVersion7: EngineCommand {
    if case .adoptRules(.version7(let budget)) = self { .adoptRules(.version6(budget)) } else { self }
  }

  fileprivate var withoutVersion6: EngineCommand {
    switch self {
    case .adoptRules(.version6(let budget)): .adoptRules(.budgets(budget))
    case .replace(let replacement): .cancel(replacement.cancel)
    case .rememberTransfers: .tick
    default: self
    }
  }

  fileprivate var withoutBudgets: EngineCommand {
    if case .reconcile(let incident) = self { return .transfer(Transfer(reconcilingLossAt: incident.evidence)) }
    return locksPayouts ? .tick : needsBudgets ? .adoptRules(.shares) : self
  }

  fileprivate var withoutShares: EngineCommand {
    guard case .change(var change) = self else { return needsShares ? .tick : self }
    (change.makesFeesExact, change.terms) = (false, TradingTermsChange())
    change.tradingStatus = change.tradingStatus.map { TradingStatus($0.nearest) }
    // Only a negative rate is left, and the book rejects it.
    return EngineCommand.change(change).needsShares ? .tick : .change(change)
  }

  fileprivate var isHiddenWithoutMoney: Bool { self == .tick || isAdoption || isOfIncident }

  /// The features that a client needs to decode it in a batch. A new command or field needs a new feature.
  var featuresToRead: Features {
    switch self {
    case .amend(let amend): amend.renames ? [.shares, .lists] : []
    case .instrument, .cancel: needsShares ? .shares : isOfFirstRules ? [] : .money
    case .list: [.shares, .lists]
    case .order(let order) where !order.protection.isNone: [.shares, .lists]
    case .order(let order): isOfFirstRules && order.voidAge == 0 ? [] : .money
    case .cancelAll(let all): all.firstStamp == .zero ? [] : .money
    case .adoptRules(.version7): [.shares, .budgets, .version6, .version7]
    case .replace, .rememberTransfers, .adoptRules(.version6): [.shares, .budgets, .version6]
    case .adoptRules, .lockPayouts, .reconcile: needsBudgets ? [.shares, .budgets] : .shares
    case .transfer, .change, .cancelAfter, .tick, .rememberIDs, .account: needsShares ? .shares : .money
    }
  }
}

extension SealedBatch {
  /// The batch with the entries that an older client has in place of newer ones. If it changes, its signature fails.
  ///
  /// 0.1.0 has no entry without effect. It gets the pieces around them.
  /// - Parameter from: pieces that end before this sequence are left out.
  func nearest(for features: Features, from: UInt64) -> [SealedBatch] {
    if features.contains(.lists), upgradeAdvice(for: features) == nil { return [self] }
    if let (_, rest) = HashChain.splitPrefix(bytes) {
      return SealedBatch(bytes: rest, view: view, signature: signature).nearest(for: features, from: from)
    }
    guard let batch = try? Batch.decode(self, previous: .zero, SHA256()), !batch.entries.isOfFirstRules else {
      return [self]
    }
    var pieces = [BatchBuilder(origin: batch.origin, firstSequence: batch.firstSequence)]
    for var entry in batch.entries {
      let last = pieces.count - 1
      if case .command(let command) = entry.payload {
        if !features.contains(.money), command.isHiddenWithoutMoney {
          pieces.append(BatchBuilder(origin: batch.origin, firstSequence: pieces[last].nextSequence + 1))
          continue
        }
        var nearest = command.withoutVersion7
        if !features.contains(.version6) { nearest = nearest.withoutVersion6 }
        if !features.contains(.budgets) { nearest = nearest.withoutBudgets }
        entry.payload = .command(features.contains(.shares) ? nearest : nearest.withoutShares)
      }
      guard pieces[last].canTake(stamp: entry.stamp) else { return [self] }
      pieces[last].append(entry)
    }
    return pieces.filter { !$0.isEmpty && $0.nextSequence > from }.map {
      SealedBatch(bytes: $0.canonicalBytes(), view: view, signature: signature)
    }
  }

  /// Tells a client with these features to upgrade; nil if it can decode the batch, or if nobody can.
  func upgradeAdvice(for features: Features) -> String? {
    guard !features.isSuperset(of: .client), let batch = try? Batch.decode(self, previous: .zero, SHA256()) else {
      return nil
    }
    let place = batch.entries.firstIndex { entry in
      switch entry.payload {
      case .command(let command): !features.isSuperset(of: command.featuresToRead)
      case .fill, .checkpoint: false
      }
    }
    return place.map {
      "this client is too old to read entry \(Dot(origin: batch.origin, sequence: batch.firstSequence + UInt64($0))); "
        + "upgrade this client to version \(NodeConfiguration.version) or later"
    }
  }
}
