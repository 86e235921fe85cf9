/// The steps behind the report's throughput and latency tables. They measure this binary, an earlier binary and the
/// peers alternately.
struct ComparisonPlan: Hashable, Sendable {
  static let roundsMax = 99
  static let steadyRates = [200, 3_000, 30_000]
  static let delaysMilliseconds = [1, 20]
  static let distanceRate = 600
  /// How long the tables must follow JetStream's peak.
  static let keptSeconds = 300
  /// The parts of the table, for `--only`.
  static let groups = ["market", "job", "steady", "distance", "signed", "tables", "kept", "long"]
  /// In each round at a fixed rate. With fewer orders, a single stall of the machine would decide the p99.
  static let steadyOrdersMin = 4_000
  /// The default rate of the long run, in orders per second.
  static let historyRate = 100_000
  static let longSeconds = 600
  /// Every step that a report can have.
  static let whole = ComparisonPlan(rounds: roundsMax, hasBefore: true, longRate: historyRate, hasKept: true)

  var rounds = 3
  var hasBefore = false
  /// Nil leaves the long run out.
  var longRate: Int?
  var hasKept = false

  /// The name that the steps of the earlier program have.
  static func before(_ series: String) -> String { series + "-before" }

  private static let jetStreams = ["nats", "nats-synced"]

  /// The options for those of the named peers that are installed.
  private static func beside(_ names: [String], in peers: Set<String>) -> String {
    names.filter(peers.contains).map { " --peer \($0)" }.joined()
  }

  /// The steps that are repeated in each round.
  func repeatedSteps(isQuick: Bool, seed: UInt64, peers: Set<String>) -> [BenchStep] {
    let (full, steady) = isQuick ? (2, 1) : (5, 3)
    let replicate = "bench replicate --warm-up 1 --no-drain --no-latency --seconds"
    let signed = "bench http --warm-up 1 --seconds \(steady) --skip latency --skip followers --skip fix"
    var pairs: [(group: String, series: String, own: String, before: String)] = []
    func add(_ group: String, _ series: String, _ words: String, beside: String = "") {
      pairs.append((group, series, words + beside, words))
    }
    add("market", "market", "\(replicate) \(full)", beside: Self.beside(Self.jetStreams, in: peers))
    add("market", "funded", "\(replicate) \(full) --workload funded")
    if !isQuick {
      add("job", "job", "cluster run --nodes 3 --seconds \(full)")
      add("job", "paced", "cluster run --nodes 3 --seconds 20 --pace tables")
    }
    for rate in Self.steadyRates {
      let others = Self.beside(Self.jetStreams + ["etcd"], in: peers)
      let seconds = isQuick ? steady : max(steady, Self.steadyOrdersMin / rate)
      add("steady", "steady-\(rate)", "\(replicate) \(seconds) --rate \(rate)", beside: others)
    }
    for delay in Self.delaysMilliseconds {
      let words = "\(replicate) \(steady) --rate \(Self.distanceRate) --delay-ms \(delay)"
      add("distance", "distance-\(delay)", words, beside: Self.beside(["nats-synced", "etcd"], in: peers))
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
  func historySteps(isQuick: Bool, seed: UInt64, peers: Set<String>) -> [BenchStep] {
    let paced = "bench replicate --search-tables --warm-up \(isQuick ? 4 : 8) --no-drain --seconds"
    let (short, nats) = ("\(paced) \(isQuick ? 3 : 20)", Self.beside(Self.jetStreams, in: peers))
    var steps: [BenchStep] = []
    if !isQuick {
      let peak = "bench replicate --warm-up 1 --no-drain --no-latency --seconds 5"
      for (group, words) in [("market", peak), ("tables", short)] {
        steps.append(BenchStep("ascending-" + group, words + " --ids ascending", group: group, seed: seed))
      }
    }
    steps += both("tables", "", short + nats, short, group: "tables", seed: seed)
    if hasKept { steps.append(BenchStep("kept", "\(paced) \(isQuick ? 10 : Self.keptSeconds)" + nats, seed: seed)) }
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
