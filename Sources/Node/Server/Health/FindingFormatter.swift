import Membership
import Replica
import RialtoClient

/// Describes a replica's findings with names, symbols and decimal prices, as far as they are known.
struct FindingFormatter {
  private let instruments: [(dot: Dot, instrument: Instrument)]
  private let register: Register
  private let admission: Server.Admission
  /// The findings that blame a member whose hash agrees again. A checkpoint covers all earlier ones.
  private var ended: [UInt64] = []

  init(_ replica: borrowing Replica, _ admission: Server.Admission) {
    (instruments, register, self.admission) = (
      replica.listings.map { ($0.dot, $0.instrument) }, replica.viewValue.register, admission
    )
    for finding in replica.findings.findings where finding.cause == .wrongAttestation {
      guard let origin = finding.origin, replica.attesters(of: finding.checkpoint).contains(origin) else { continue }
      ended.append(finding.number)
    }
  }

  private func current(_ finding: Finding) -> Finding {
    var finding = finding
    if ended.contains(finding.number) { finding.state = .repaired }
    // A resubmitted order keeps the id that its client was given.
    let names = finding.wrongAnswers?.orders.map { dot in (try? admission.file.order(dot))?.name ?? dot }
    finding.wrongAnswers?.orders = names ?? []
    return finding
  }

  func report(_ finding: Finding) -> NodeFinding {
    let finding = current(finding)
    var report = NodeFinding(
      number: finding.number, cause: finding.cause.word, state: "\(finding.state)",
      noticedAt: finding.noticedMilliseconds, changedAt: finding.changedMilliseconds, text: text(ofCurrent: finding))
    report.cleanAt = finding.cleanMilliseconds
    report.wrongAnswers = finding.settledAnswers.map { answers in
      NodeFinding.WrongAnswers(
        orders: answers.orders.map(\.description), transfers: answers.transfers.map(\.description),
        total: answers.total, uncertainFrom: answers.uncertain?.lowerBound,
        uncertainUntil: answers.uncertain?.upperBound)
    }
    report.origin = finding.origin?.value
    report.checkpoint = finding.checkpoint
    if finding.checkpoint > 0 || finding.mine != finding.theirs {
      report.mine = finding.mine.description
      report.theirs = finding.theirs.description
    }
    report.damage = finding.damage.map { "\($0)" } ?? ""
    let instrument = instrument(finding.instrument)
    report.symbol = instrument?.symbol.description ?? ""
    report.side = finding.side.map { "\($0)" } ?? ""
    report.price = finding.priceTicks > 0 ? price(finding.priceTicks, of: instrument) : ""
    report.orders = finding.orders.map(\.description)
    report.entry = finding.entry.isNone ? "" : finding.entry.description
    report.attempts = finding.attempts
    report.differences = finding.differences.map { difference in
      NodeFinding.Difference(
        order: difference.dot.description, here: difference.here.map { order($0) },
        rebuilt: difference.other.map { order($0) })
    }
    report.differencesTotal = finding.differencesTotal
    report.correctedRows = finding.correctedRows.rows.map {
      NodeFinding.Row(table: $0.table, id: $0.id, change: "\($0.change)")
    }
    report.correctedRowsTotal = finding.correctedRows.total
    report.member = finding.origin.flatMap { register[$0]?.name }
    report.fill = finding.fill.map { fill in
      NodeFinding.Fill(
        maker: fill.maker.description, taker: fill.taker.description, priceTicks: fill.priceTicks,
        quantityLots: fill.quantityLots)
    }
    report.fillText = missedFill(of: finding)
    // After other damage, such as a wrong fee, a balance that differs is an effect and not the cause.
    let balance = finding.damage == nil || finding.damage == .balances ? finding.balances.first : nil
    report.item = balance.map { balance in
      let (here, rebuilt) = (balance.here, balance.other)
      return "\(here.asset) of account \(here.account) had \(here.free) free and \(here.locked) locked instead of "
        + "\(rebuilt.free) and \(rebuilt.locked)"
    }
    if report.item == nil, !finding.item.isEmpty { report.item = finding.item }
    return report
  }

  func text(of finding: Finding) -> String { text(ofCurrent: current(finding)) }

  private func text(ofCurrent finding: Finding) -> String {
    var place: String?
    if let instrument = instrument(finding.instrument) {
      place = "\(instrument.symbol)"
      if let side = finding.side { place? += side == .buy ? " buy" : " sell" }
      if finding.priceTicks > 0 { place? += " at \(price(finding.priceTicks, of: instrument))" }
    }
    return finding.text(
      member: finding.origin.flatMap { register[$0]?.name }, place: place, missed: missedFill(of: finding))
  }

  private func missedFill(of finding: Finding) -> String? {
    guard let fill = finding.fill, let instrument = instrument(ofOrder: fill.maker) else { return nil }
    let size = quantity(fill.quantityLots, of: instrument)
    return "\(size) \(instrument.symbol) at \(instrument.tick.decimal(fill.priceTicks))"
  }

  /// A quantity in decimals, without trailing zeros.
  private func quantity(_ lots: Int64, of instrument: Instrument) -> String {
    var text = instrument.lot.decimal(lots)
    while text.contains("."), text.last == "0" || text.last == "." { text.removeLast() }
    return text
  }

  /// Reads the history tables, because the order may be gone from the book.
  private func instrument(ofOrder dot: Dot) -> Instrument? {
    (try? admission.file.order(dot))?.flatMap { instrument($0.order.instrument) }
  }

  private func order(_ order: RestingOrder) -> NodeFinding.Side {
    let instrument = instrument(order.instrument)
    let ticks = order.priceTicks > 0 ? order.priceTicks : order.stopPriceTicks
    var side = NodeFinding.Side(
      symbol: instrument?.symbol.description ?? "", side: "\(order.side)", price: price(ticks, of: instrument),
      openLots: order.openLots, filledLots: order.filledLots)
    side.open = instrument.map { quantity(order.openLots, of: $0) }
    side.filled = instrument.map { quantity(order.filledLots, of: $0) }
    guard !order.protection.isNone else { return side }
    let protection = order.protection
    let words: [String?] = [
      protection.isTakeProfit ? "take-profit" : nil,
      protection.isTrailing ? "trails by \(protection.trailingBasisPoints) basis points" : nil,
      order.isTracking ? "extreme \(price(order.extremeTicks, of: instrument))" : nil, order.isHeld ? "held" : nil,
      protection.listKind.map { "in \($0) \(protection.list(of: order.dot))" },
    ]
    side.protection = words.compactMap(\.self).joined(separator: ", ")
    return side
  }

  private func instrument(_ dot: Dot) -> Instrument? { instruments.first { $0.dot == dot }?.instrument }

  /// A price in decimals; in ticks if the instrument is not known.
  private func price(_ ticks: Int64, of instrument: Instrument?) -> String {
    let count = UInt64(clamping: ticks)
    guard let tick = instrument?.tick, !count.multipliedReportingOverflow(by: tick.mantissa).overflow else {
      return "\(ticks) ticks"
    }
    return tick.decimal(UInt128(count))
  }
}

extension Finding.Cause {
  /// In JSON.
  fileprivate var word: String {
    switch self {
    case .bookDamage: "book_damage"
    case .contradicted: "contradicted"
    case .replayDiffers: "replay_differs"
    case .wrongAttestation: "wrong_attestation"
    case .wrongDigest: "wrong_digest"
    case .logDamage: "log_damage"
    case .equivocation: "equivocation"
    case .lostData: "lost_data"
    }
  }
}
