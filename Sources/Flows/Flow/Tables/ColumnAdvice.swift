/// Proposes a value of `--columns` for a file that was refused. No file is read by such a proposal until the user
/// gives it.
struct ColumnAdvice {
  private static let columnsMax = 32

  let sample: RowSample

  /// The values of a column that are above 0.
  private func values(_ position: Int) -> [UInt128] { sample.numbers(position).filter { $0 > 0 } }

  private func mean(_ position: Int) -> UInt128 {
    let values = values(position)
    return values.reduce(0, +) / UInt128(max(values.count, 1))
  }

  /// The number of rows that exceed all rows above them.
  private func rises(_ position: Int) -> Int {
    var (top, count) = (UInt128(0), 0)
    for value in values(position) where value > top { (top, count) = (value, count + 1) }
    return count
  }

  // MARK: Recordings

  /// A name for each column; nil if the rows have no time or no price.
  var recording: String? {
    let all = Array(0..<sample.width)
    guard all.count <= Self.columnsMax, let time = all.first(where: sample.holdsLikelyTimes) else { return nil }
    let clock = sample.holdsDates(time) && sample.holdsClocks(time + 1) && !sample.holdsNumbers(time + 1)
    let numbers = all.filter { $0 != time && sample.isUsed($0) && !isCounter($0) }
    let steady = numbers.filter(sample.isSteady).map { (position: $0, mean: mean($0)) }
    let groups = steady.map { one in steady.filter { 2 * max($0.mean, one.mean) <= 3 * min($0.mean, one.mean) } }
    guard let near = groups.max(by: { $0.count < $1.count })?.map(\.position) else { return nil }
    var names = all.map { $0 == time ? "time" : clock && $0 == time + 1 ? "clock" : "skip" }
    if near.count >= 4 {
      let rising = near.prefix(4).sorted { mean($0) < mean($1) }
      let ends = gaps(rising[1], rising[2], time) <= gaps(rising[2], rising[1], time) ? [1, 2] : [2, 1]
      for (role, rank) in zip(ColumnRole.candlePrices, [ends[0], 3, 0, ends[1]]) { names[rising[rank]] = role.rawValue }
    } else {
      names[near[0]] = "price"
    }
    let others = numbers.filter { !near.contains($0) }
    if let volume = others.first(where: { $0 > near[0] }) ?? others.last { names[volume] = "volume" }
    return names.joined(separator: ",")
  }

  /// Whether a column has large whole numbers that run in one direction, as ids and further times do.
  private func isCounter(_ position: Int) -> Bool {
    let steps = Array(zip(values(position), values(position).dropFirst()))
    return sample.texts(position).allSatisfy { $0.count > 5 && $0.allSatisfy(\.isDigit) }
      && (steps.allSatisfy { $0.0 < $0.1 } || steps.allSatisfy { $0.0 > $0.1 })
  }

  /// How far the candles open from the close before them, in total.
  private func gaps(_ open: Int, _ close: Int, _ time: Int) -> UInt128 {
    let times = sample.times(time)
    var rows = sample.numbers([open, close])
    if times.first ?? 0 > times.last ?? 0 { rows.reverse() }
    var total: UInt128 = 0
    for (earlier, later) in zip(rows, rows.dropFirst()) {
      total += max(earlier[1], later[0]) - min(earlier[1], later[0])
    }
    return total
  }

  // MARK: Orders

  /// The role that the words of a column suggest, unless another column has it.
  func wordRole(_ position: Int, besides taken: [OrderRole?]) -> OrderRole? {
    let keys = sample.keys(position)
    let words = keys.compactMap { OrderWord(key: ["day", "gfd"].contains($0) ? "gtc" : $0) }
    let letters = keys.count { $0.count == 1 && $0.first?.isLetter == true && OrderWord(key: $0) == nil }
    guard sample.isMost(words.count + letters, of: position) else { return nil }
    let homes = words.map(\.home)
    var roles: [OrderRole] = homes.contains(.op) || words.isEmpty ? [.op] : [.type, .op]
    if homes.contains(.timeInForce), homes.allSatisfy({ $0 == .timeInForce }) { roles = [.timeInForce] }
    if homes.contains(.side), homes.allSatisfy({ $0 == .side }) { roles = [.side] }
    return roles.first { !taken.contains($0) }
  }

  /// Fills in the roles that a file of orders lacks.
  /// - Returns: nil unless it then has a price and a quantity, and a column of words or sides.
  func orderRoles(besides known: [OrderRole?]) -> [OrderRole]? {
    guard known.count <= Self.columnsMax else { return nil }
    var roles = known
    func free(_ test: (Int) -> Bool) -> [Int] { known.indices.filter { roles[$0] == nil && test($0) } }
    func give(_ role: OrderRole, to position: Int?) {
      if let position, !roles.contains(role) { roles[position] = role }
    }
    for position in free({ _ in true }) { roles[position] = wordRole(position, besides: roles) }
    give(.time, to: free(sample.holdsLikelyTimes).first)
    let texts = free { !sample.holdsNumbers($0) }
    give(.id, to: texts.first { sample.texts($0).allSatisfy { $0.contains(where: \.isDigit) } })
    give(.symbol, to: texts.first { sample.texts($0).allSatisfy { !$0.contains(where: \.isDigit) } })
    let hasSides = known.indices.contains { roles[$0] != nil && sample.holdsSides($0) }
    if !hasSides, !roles.contains(where: { $0?.column == .side }) {
      give(.side, to: free { sample.isUsed($0) && sample.keys($0).allSatisfy { ["0", "1", "2"].contains($0) } }.first)
    }
    // Of the numbers that are left over, one counts the rows, and the next one the orders.
    let needed = [OrderRole.price, OrderRole.quantity].filter { (role: OrderRole) in !roles.contains(role) }
    let numbers = free(sample.isUsed).sorted { rises($0) > rises($1) }
    give(.id, to: numbers.dropLast(needed.count).prefix(2).last)
    let amounts = numbers.suffix(needed.count).sorted().sorted { spread($0) < spread($1) }
    for (role, position) in zip(needed, amounts) { give(role, to: position) }
    let hasWords = roles.contains { $0?.column == .side || $0 == .op || $0 == .type }
    return amounts.count == needed.count && hasWords ? roles.map { $0 ?? .skip } : nil
  }

  /// The largest value in percent of the smallest. Prices lie closer together than quantities, but they do vary.
  private func spread(_ position: Int) -> UInt128 {
    let (least, most) = (values(position).min() ?? 1, values(position).max() ?? 1)
    return least == most ? 150 : 100 * most / least
  }
}
