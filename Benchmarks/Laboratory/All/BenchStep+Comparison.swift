/// The steps of the report's first table. They measure this program, an earlier one and the peers in turns.
struct ComparisonPlan: Hashable, Sendable {
  static let roundsMax = 99
  static let steadyRates = [200, 3_000, 30_000]
  /// The goal for the tables: so many orders a second, for so long.
  static let tablesRate = 100_000
  static let longSeconds = 600
  /// Every step that a report can have.
  static let whole = ComparisonPlan(rounds: roundsMax, hasBefore: true, longRate: tablesRate)

  var rounds = 3
  var hasBefore = false
  /// Nil leaves the long run out.
  var longRate: Int?

  /// The name that the steps of the earlier program have.
  static func before(_ series: String) -> String { series + "-before" }

  /// The steps that are repeated in each round.
  func repeatedSteps(isQuick: Bool, seed: UInt64, peers: Set<String>) -> [BenchStep] {
    func beside(_ names: [String]) -> String { names.filter(peers.contains).map { " --peer \($0)" }.joined() }
    let (full, steady) = isQuick ? (2, 1) : (5, 3)
    let replicate = "bench replicate --warm-up 1 --no-drain --no-latency --seconds"
    let signed = "bench http --warm-up 1 --seconds \(steady) --skip latency --skip followers"
    var pairs: [(group: String, series: String, own: String, before: String)] = []
    func add(_ group: String, _ series: String, _ words: String, beside: String = "") {
      pairs.append((group, series, words + beside, words))
    }
    add("market", "market", "\(replicate) \(full)", beside: beside(["nats"]))
    add("market", "funded", "\(replicate) \(full) --workload funded")
    if !isQuick { add("job", "job", "cluster run --nodes 3 --seconds \(full)") }
    for rate in Self.steadyRates {
      let others = beside(["nats", "nats-synced", "etcd"])
      add("steady", "steady-\(rate)", "\(replicate) \(steady) --rate \(rate)", beside: others)
    }
    pairs.append(
      ("signed", "signed", signed + (peers.contains("nginx") ? "" : " --skip nginx"), signed + " --skip nginx"))
    return (1...rounds).flatMap { round in
      pairs.flatMap { group, series, own, before -> [BenchStep] in
        let steps = both(series, "/\(round)", own, before, group: group, seed: seed)
        // Neither program is always the one that follows the peers.
        return round % 2 == 1 ? steps.reversed() : steps
      }
    }
  }

  /// The steps that fill the disk. They run once, after all others.
  func tablesSteps(isQuick: Bool, seed: UInt64) -> [BenchStep] {
    let search = "bench replicate --search-tables --warm-up 1 --seconds 6 --no-drain"
    var steps = isQuick ? [] : both("tables", "", search, search, group: "tables", seed: seed)
    if let longRate {
      let words = "bench replicate --rate \(longRate) --seconds \(isQuick ? 10 : Self.longSeconds) --no-drain"
      steps.append(BenchStep("long", words, seed: seed))
    }
    return steps
  }

  private func both(
    _ series: String, _ round: String, _ own: String, _ before: String, group: String, seed: UInt64
  ) -> [BenchStep] {
    var steps = [BenchStep(series + round, own, group: group, seed: seed)]
    if hasBefore {
      steps.append(BenchStep(Self.before(series) + round, before, group: group, seed: seed))
      steps[1].isBefore = true
    }
    return steps
  }
}
