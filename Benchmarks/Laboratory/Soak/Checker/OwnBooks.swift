import RialtoClient

/// Each account's own bookkeeping, computed from the fills and transfers that were reported to it.
///
/// The export supplies only their times, the outcome of transfers that never got a response, and that of resends after
/// an id has expired.
struct OwnBooks {
  private static let feeAccount: UInt64 = 0

  private struct Booking {
    let milliseconds: UInt64
    let cause: String
    let units: Int128
    var balance: Int128 = 0
  }

  /// By account and asset, oldest first.
  private var bookings: [UInt64: [String: [Booking]]] = [:]

  init(_ history: SoakHistory, _ tables: ExportedHistory) {
    var seen: Set<SoakHistory.FillID> = []
    for fill in history.fills.keys where seen.insert(fill.id).inserted {
      book(fill, at: tables.fills[fill.id]?.milliseconds ?? 0)
    }
    for (id, sent) in history.transfers {
      let uses = tables.transfersByID[id, default: []]
      var times = uses.dropFirst(sent.fate == .refused ? 1 : 0).filter(\.isDone).map(\.milliseconds)
      if history.retentionMilliseconds == nil { times = Array(times.prefix(1)) }
      if times.isEmpty, sent.fate == .done { times = [0] }
      for time in times { book(sent.transfer, at: time) }
    }
    bookings = bookings.mapValues { $0.mapValues(Self.withBalances) }
  }

  func sums(of account: UInt64, before milliseconds: UInt64) -> SoakHistory.Sums {
    bookings[account, default: [:]].reduce(into: [:]) { sums, asset in
      sums.add(asset.value[..<asset.value.firstPlace { $0.milliseconds >= milliseconds }].last?.balance ?? 0, asset.key)
    }
  }

  /// Whether the account had each of these amounts at some moment of the period.
  func hasHeld(_ sums: SoakHistory.Sums, of account: UInt64, in period: ClosedRange<UInt64>) -> Bool {
    Set(SoakMarket.assets).union(sums.keys).allSatisfy { asset in
      let (all, units) = (bookings[account]?[asset] ?? [], sums[asset] ?? 0)
      var end = all.firstPlace { $0.milliseconds > period.upperBound }
      while (all[..<end].last?.balance ?? 0) != units {
        guard let time = all[..<end].last?.milliseconds, period.contains(time) else { return false }
        let start = all.firstPlace { $0.milliseconds >= time }
        if Self.steps(within: all[start..<end]).contains(units - (all[..<start].last?.balance ?? 0)) { break }
        end = start
      }
      return true
    }
  }

  /// What the first bookings of one millisecond may add up to. Trades have numbers; a transfer may be anywhere.
  private static func steps(within bookings: ArraySlice<Booking>) -> [Int128] {
    let causes = Dictionary(bookings.map { ($0.cause, $0.units) }, uniquingKeysWith: +)
    var steps: [Int128] = [0]
    for trade in causes.keys.compactMap({ UInt64($0) }).sorted() { steps.append(steps.last! + causes["\(trade)"]!) }
    for (cause, units) in causes where UInt64(cause) == nil { steps += steps.map { $0 + units } }
    return steps
  }

  func movements(of account: UInt64, in period: Range<UInt64>) -> [String: SoakHistory.Sums] {
    var movements: [String: SoakHistory.Sums] = [:]
    for (asset, all) in bookings[account, default: [:]] {
      let later = all[all.firstPlace { $0.milliseconds >= period.lowerBound }...]
      for booking in later.prefix(while: { period.contains($0.milliseconds) }) {
        movements[booking.cause, default: [:]].add(booking.units, asset)
      }
    }
    return movements
  }

  private mutating func book(_ transfer: Transfer, at time: UInt64) {
    let units = Int128(transfer.amount.units)
    for case (let account?, let units) in [(transfer.from, -units), (transfer.to, units)] {
      book(units, "\(transfer.asset)", to: account.value, for: "\(transfer.id)", at: time)
    }
  }

  private mutating func book(_ fill: SoakHistory.ReportedFill, at time: UInt64) {
    let base = (asset: fill.base, units: Int128(fill.lots) * SoakMarket.lotUnits)
    let quote = (asset: SoakMarket.quote, units: Int128(fill.lots) * Int128(fill.priceTicks) * SoakMarket.valueUnits)
    let (got, gave) = fill.id.side == .buy ? (base, quote) : (quote, base)
    let (cause, feeAsset) = ("\(fill.id.number)", fill.feeUnits < 0 ? gave.asset : got.asset)
    book(got.units, got.asset, to: fill.account, for: cause, at: time)
    book(-gave.units, gave.asset, to: fill.account, for: cause, at: time)
    book(-fill.feeUnits, feeAsset, to: fill.account, for: cause, at: time)
    book(fill.feeUnits, feeAsset, to: Self.feeAccount, for: cause, at: time)
  }

  private mutating func book(_ units: Int128, _ asset: String, to account: UInt64, for cause: String, at time: UInt64) {
    bookings[account, default: [:]][asset, default: []].append(Booking(milliseconds: time, cause: cause, units: units))
  }

  private static func withBalances(_ bookings: [Booking]) -> [Booking] {
    var sorted = bookings.sorted { $0.milliseconds < $1.milliseconds }
    for index in sorted.indices {
      sorted[index].balance = sorted[index].units + (index == 0 ? 0 : sorted[index - 1].balance)
    }
    return sorted
  }
}

extension Array {
  /// A binary search. All elements from the result on pass the test, and none before it.
  func firstPlace(where isLater: (Element) -> Bool) -> Int {
    var (low, high) = (0, count)
    while low < high {
      let middle = (low + high) / 2
      if isLater(self[middle]) { high = middle } else { low = middle + 1 }
    }
    return low
  }
}
