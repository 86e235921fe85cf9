/// One command of `bench all`.
struct BenchStep: Hashable, Sendable {
  /// Stands for the path of the earlier program, which is of no use to a reader.
  static let beforeWord = "BEFORE"

  /// Steps that are repeated have their round after a slash.
  var name: String
  /// Its name for `--only`, shared with its other rounds and sides.
  var group: String
  /// After `rialto`; files are relative to the report.
  var arguments: [String]
  /// The time limit.
  var secondsMax = 900
  /// It measures the earlier program.
  var isBefore = false

  init(_ name: String, _ words: String, group: String? = nil, seed: UInt64) {
    self.name = name
    self.group = group ?? name
    arguments = words.split(separator: " ").map(String.init) + ["--seed", "\(seed)", "--json"]
  }

  /// Whether the laboratory runs it, and not `rialto` itself.
  var isOfLaboratory: Bool { arguments.first == "bench" }

  var command: String {
    let words = arguments.joined(separator: " ")
    guard isBefore else { return "rialto " + words }
    return isOfLaboratory ? "rialto \(words) --program \(Self.beforeWord)" : "\(Self.beforeWord) \(words)"
  }

  /// - Parameter peers: systems that are there to be measured beside Rialto.
  static func plan(
    isQuick: Bool, seed: UInt64, peers: Set<String>, comparison: ComparisonPlan = ComparisonPlan()
  ) -> [BenchStep] {
    var steps: [BenchStep] = []
    func add(
      _ name: String, _ words: String, quick: String? = nil, onlyFull: Bool = false, of command: String = "bench"
    ) {
      if isQuick, onlyFull { return }
      steps.append(BenchStep(name, command + " " + (isQuick ? quick ?? words : words), seed: seed))
      if isQuick { steps[steps.count - 1].secondsMax = 300 }
    }
    // First, while the disk has nothing to do yet.
    let synced = ["nats-synced", "etcd"].filter(peers.contains).map { " --peer \($0)" }.joined()
    add("latency", "replicate --single 2000" + synced, quick: "replicate --single 200" + synced)
    add("latency-secure", "replicate --single 2000 --secure" + synced, onlyFull: true)
    steps += comparison.repeatedSteps(isQuick: isQuick, seed: seed, peers: peers)
    add(
      "cluster", "run --nodes 3 --seconds 20 --pace tables", quick: "run --nodes 3 --seconds 3 --pace tables",
      of: "cluster")
    add("cluster-no-http", "run --nodes 3 --seconds 20 --pace tables --no-http", onlyFull: true, of: "cluster")
    let beside = ["nats", "nats-synced", "redis", "etcd"].filter(peers.contains).map { " --peer \($0)" }.joined()
    let paired = "replicate --workload paired --warm-up 1"
    add("replicate", "\(paired) --seconds 4 --no-drain" + beside, quick: "\(paired) --seconds 3 --no-drain" + beside)
    add("reads", "\(paired) --seconds 3 --reads 100 --no-drain", onlyFull: true)
    add("five", "\(paired) --nodes 5 --seconds 3 --no-drain", onlyFull: true)
    add("ten", "\(paired) --nodes 10 --seconds 3 --no-drain", onlyFull: true)
    add("audit", "\(paired) --seconds 1 --no-latency", onlyFull: true)
    add("secure", "\(paired) --seconds 4 --no-drain --no-latency --secure", onlyFull: true)
    let withoutNginx = peers.contains("nginx") ? "" : " --skip nginx"
    add(
      "http", "http --seconds 3 --warm-up 1 --rounds 2" + withoutNginx,
      quick: "http --seconds 1 --warm-up 1 --orders 200 --skip followers" + withoutNginx)
    add("engine", "engine --repetitions 3", quick: "engine --quick")
    add("spread", "converge --nodes 25,100,1000 --check --svg spread.svg")
    add("loss", "converge --nodes 100 --loss 0,1,5,20 --svg loss.svg")
    add("loss-by-size", "converge --nodes 25,1000 --loss 0,20", onlyFull: true)
    add("partition", "converge --nodes 50 --partition-start 1s --partition-length 1s --svg partition.svg")
    add("sizes", "converge --nodes 3..1000", quick: "converge --nodes 3..200 --entries 100")
    add("fanout", "converge --nodes 100 --fanout 1,2,3,4,6,8")
    add("latencies", "converge --nodes 100 --latency 1,5,10,20,33,50,100")
    add("rates", "converge --nodes 100 --rate 1,10,100,1000")
    add("topology", "converge --nodes 49 --topology full,random-4,grid,tree-3,ring")
    add("repair", "converge --nodes 3 --entries 10 --repair")
    add(
      "real", "converge --real --nodes 25 --entries 600 --svg real.svg",
      quick: "converge --real --nodes 25 --entries 50 --svg real.svg")
    let withoutEtcd = peers.contains("etcd") ? "" : " --skip etcd"
    add("sick", "sick" + withoutEtcd, quick: "sick --fault kill --fault stop --seconds 2" + withoutEtcd)
    add(
      "join", "join --entries 100000 --skip storm",
      quick: "join --entries 1000 --rounds 1 --skip storm --skip lease --skip decided")
    add("join-short", "join --entries 1000 --skip storm --skip lease --skip decided", onlyFull: true)
    add(
      "diff", "diff --entries 100000 --runs 10 --scale 10000,30000,100000,300000,1000000",
      quick: "diff --entries 20000 --runs 2 --scale 10000,30000,100000")
    if !isQuick { steps += ofWholeRunsOnly.map { BenchStep($0, $1, seed: seed) } }
    return steps + comparison.historySteps(isQuick: isQuick, seed: seed, peers: peers)
  }

  private static let ofWholeRunsOnly: KeyValuePairs = [
    "http-ten": "bench http --seconds 3 --warm-up 1 --rounds 2 --accounts 10 --skip nginx --skip followers",
    "nodes-5": "cluster run --nodes 5 --seconds 5", "nodes-13": "cluster run --nodes 13 --seconds 5",
    "nodes-25": "cluster run --nodes 25 --seconds 5", "scale": "bench scale --members 8,32,128",
  ]
}
