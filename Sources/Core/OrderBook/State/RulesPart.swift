import Primitives

/// The part of the engine's state that holds the protocol version, the payout locks, the clock, and the totals that let
/// matching skip work.
///
/// The book hash covers neither the clock nor the applied sequence numbers, because the log's own hashes cover them.
enum RulesPart: StatePart {
  static func hashSome(_ engine: inout MatchingEngine, _ left: inout Int) -> Bool { true }
  static func hash(_ engine: inout MatchingEngine, to root: inout ByteWriter) { recomputeHash(engine, to: &root) }

  static func recomputeHash(_ engine: borrowing MatchingEngine, to root: inout ByteWriter) {
    if !engine.incidents.isEmpty {
      root.write(HashTag.incidents)
      engine.writeIncidents(to: &root)
    }
    if let since = engine.budgetsSince, since != .zero {
      root.write(HashTag.budget)
      root.writeVarint(since.value)
      engine.budget.write(to: &root)
    }
    if let since = engine.version6Since, since != .zero {
      root.write(HashTag.version6)
      root.writeVarint(since.value)
    }
    if let since = engine.version7Since, since != .zero {
      root.write(HashTag.version7)
      root.writeVarint(since.value)
    }
    if let since = engine.version8Since, since != .zero {
      root.write(HashTag.version8)
      root.writeVarint(since.value)
    }
    if engine.usesRetention {
      root.write(HashTag.retention)
      root.writeVarint(UInt64(truncatingIfNeeded: engine.transfers.first))
      engine.retention.write(to: &root)
    }
  }

  // MARK: Self-check

  static func checkedUnits(_ engine: borrowing MatchingEngine) -> Int { engine.hasQuotas ? 1 : 0 }

  static func check(_ engine: inout MatchingEngine, _ scrub: inout Scrub) -> Bool {
    scrub.expect(
      engine.$adoption.isSound && engine.$budgetsAdoption.isSound && engine.$budget.isSound
        && engine.$version6Adoption.isSound && engine.$version7Adoption.isSound && engine.$version8Adoption.isSound
        && engine.$ownLimits.isSound && engine.ids.$limit.isSound && engine.bounds == Bounds(), .book, "the rules")
    scrub.expect(engine.$incidents.isSound, .book, "the locks of payouts")
    scrub.expect(
      engine.secondStart == engine.second &* MatchingEngine.stampsPerSecond && engine.quietEnd <= engine.quietEndMax
        && engine.expiries.isNextSound, .book, "the clock")
    scrub.expect(
      engine.$restingCount.isSound && engine.$waitingCount.isSound && engine.$queuedOrders.isSound
        && engine.$stalledStops.isSound, .sum,
      "the counts of orders")
    return true
  }

  // MARK: Snapshot

  static func save(_ engine: borrowing MatchingEngine, to writer: inout StateWriter) {
    var out = ByteWriter()
    out.writeVarint(engine.lastKey.stamp.value)
    out.writeVarint(UInt64(engine.lastKey.origin.value))
    out.writeVarint(engine.second)
    out.writeVarint(engine.ids.limit.recordsMax)
    if let since = engine.ids.limit.setSecond { out.writeVarint(since) }
    var origins = engine.index.origins
    while origins > 0, engine.index.applied(OriginIndex(UInt32(origins - 1))) == 0 { origins -= 1 }
    out.writeVarint(UInt64(origins))
    for origin in 0..<origins { out.writeVarint(engine.index.applied(OriginIndex(UInt32(origin)))) }
    if let since = engine.budgetsSince {
      out.writeVarint(since.value)
      engine.budget.write(to: &out)
    }
    if let since = engine.version6Since { out.writeVarint(since.value) }
    if let since = engine.version7Since { out.writeVarint(since.value) }
    if let since = engine.version8Since { out.writeVarint(since.value) }
    if !engine.incidents.isEmpty { engine.writeIncidents(to: &out) }
    if let adoption = engine.adoption { out.writeFields(adoption.stamp, adoption.transfers) }
    writer.append(.bytes(out.bytes))
  }

  static func read(
    _ reader: inout ByteReader, _ layout: SavedLayout, into engine: inout MatchingEngine
  )
    throws(CodecError)
  {
    let stamp = Stamp(try reader.readVarint("newest stamp"))
    engine.lastKey = OrderKey(stamp: stamp, origin: try reader.readPlace())
    engine.setClock(try reader.readVarint("clock", max: stamp.second))
    let idsMax = try reader.readVarint("ids at most")
    guard layout.contains(.setLimit) ? RememberedIDs.limits.contains(idsMax) : idsMax == engine.ids.limit.recordsMax
    else { throw .invalid(field: "ids at most") }
    if layout.contains(.setLimit) {
      let second = try reader.readVarint("ids set at", max: engine.second)
      engine.ids.limit = ClientIDLimit(recordsMax: idsMax, setSecond: second)
    }
    let origins = try reader.readVarint("origins", max: UInt64(Limits.originsMax))
    for origin in 0..<origins {
      let applied = try reader.readVarint("applied", max: EngineFormat.sequenceMax)
      if origin + 1 == origins, applied == 0 { throw .invalid(field: "applied") }
      engine.index.restore(OriginIndex(UInt32(origin)), applied: applied)
    }
    if layout.contains(.budgets) {
      let since = Stamp(try reader.readVarint("adoption", max: stamp.value))
      engine.setBudget(try StepBudget(from: &reader), since: since)
      engine.keepAccountIndex()
    }
    if layout.contains(.version6) {
      guard layout.contains(.budgets) else { throw .invalid(field: "adoption") }
      engine.version6Adoption = Stamp(try reader.readVarint("adoption", max: stamp.value))
    }
    if layout.contains(.version7) {
      engine.version7Adoption = Stamp(try reader.readVarint("adoption", max: stamp.value))
    }
    if layout.contains(.version8) {
      engine.version8Adoption = Stamp(try reader.readVarint("adoption", max: stamp.value))
    }
    if layout.contains(.incidents) {
      var records: ContiguousArray<IncidentRecord> = []
      for _ in 0..<(try reader.readCount("incidents", max: IncidentRecord.countMax)) {
        records.append(try IncidentRecord(from: &reader))
      }
      guard layout.contains(.budgets), records.allSatisfy({ $0.stamp <= stamp }) else {
        throw .invalid(field: "incidents")
      }
      engine.incidents = records
    }
    guard layout.contains(.shares) else { return }
    engine.adoption = Adoption(
      stamp: Stamp(try reader.readVarint("adoption", max: stamp.value)),
      transfers: Int(try reader.readVarint("earlier transfers", max: UInt64(Limits.transfersMax))))
  }

  // MARK: Comparison

  static func list(_ engine: borrowing MatchingEngine, in image: inout LedgerImage) {
    image.add(.rules) { item in
      item.add(.sharesSince, engine.adoption?.stamp.value ?? 0)
      item.add(.earlierTransfers, engine.adoption?.transfers ?? 0)
      item.add(.budgetsSince, engine.budgetsSince?.value ?? 0)
      item.add(.slicedSteps, engine.budget.slicedSteps)
      item.add(.stepsMax, engine.budget.stepsMax)
      item.add(.idsMax, engine.ids.limit.recordsMax)
      item.add(.idsMaxSince, engine.ids.limit.setSecond ?? 0)
      if let since = engine.version6Since { item.add(.version6Since, since.value) }
      if let since = engine.version7Since { item.add(.version7Since, since.value) }
      if let since = engine.version8Since { item.add(.version8Since, since.value) }
    }
    image.add(.limits) { item in
      item.add(.ownRecordsMax, engine.ownLimits.perAccount)
      item.add(.recordsMax, engine.ownLimits.inAll)
      item.add(.expiredAtOnce, engine.ownLimits.expiredAtOnce)
      item.add(.priceTicks, engine.bounds.priceTicksMax)
      item.add(.openLots, engine.bounds.quantityLotsMax)
      item.add(.quoteValue, engine.bounds.quoteValueMax)
      item.add(.windowMilliseconds, engine.bounds.windowMilliseconds)
      item.add(.aheadMilliseconds, engine.bounds.aheadMillisecondsMax)
    }
    image.add(.clock) { item in
      item.add(.second, engine.second)
      item.add(.stamp, engine.secondStart)
      item.add(.nextExpiry, engine.expiries.next == .max ? 0 : engine.expiries.next)
      item.add(.nextDeadline, engine.deadlines.next == .max ? 0 : engine.deadlines.next)
      item.add(.quietUntil, max(engine.quietEnd, engine.quietEndMax))
    }
    for (index, record) in engine.incidents.enumerated() {
      image.add(.incident, key: UInt64(index)) { item in
        item.add(.stamp, record.stamp.value)
        item.add(.sinceStamp, record.incident.since.value)
        item.add(.evidenceStamp, record.incident.evidence.value)
        item.add(.throughStamp, record.incident.through.value)
        item.add(.survivor, record.incident.survivor?.value ?? 0)
        item.add(.restore, record.incident.isRestore)
        item.add(.reconciled, record.isReconciliation)
      }
    }
    image.add(.orderCounts) { item in
      item.add(.resting, engine.restingOrders)
      item.add(.waiting, engine.waitingStops)
      item.add(.queued, engine.queuedOrders)
      if engine.stalledStops != 0 { item.add(.stalled, engine.stalledStops) }
    }
  }
}
