import Flow
import Grammar

extension Scenario.OrderFlow {
  private static let rateDefault = 500
  private static let rateMax = 1_000_000

  /// `random for 5s rate 500`, or `orders.csv to n1`. An option may keep the dashes that it has on the command line.
  init(_ words: inout ScenarioWords, _ settings: Scenario.Settings) throws(ScenarioError) {
    let path = words.accept("random") ? nil : try Self.text(&words, "random, or the path of a flow file")
    let expected =
      path == nil ? "for, rate, mix or to" : "rate, to, tick, lot, format, columns, time-format or reuse-ids"
    var (rate, nodes) = (Self.rateDefault, Array(0..<settings.nodes))
    var mix = RandomFlow.Mix.basic
    var microseconds: UInt64?
    var options: [String] = []
    while !words.isAtEnd {
      let word = try words.keyword(expected)
      let option = word.hasPrefix("--") ? String(word.dropFirst(2)) : word
      switch (option, path == nil) {
      case ("rate", _): rate = try words.number("operations per second", in: 1...Self.rateMax)
      case ("to", _): nodes = try words.nodes(of: settings.machines)
      case ("for", true): microseconds = try words.time()
      case ("mix", true): mix = try words.choice(["basic": .basic, "all": .all, "protective": .protective])
      case ("tick", false), ("lot", false): options.append("--\(option)=" + (try words.word("a size such as 0.01")))
      case ("format", false):
        let format: FlowFormat = try words.choice(["auto": .auto, "csv": .csv, "lobster": .lobster])
        options.append("--format=" + format.rawValue)
      case ("columns", false), ("time-format", false):
        options.append("--\(option)=" + (try Self.text(&words, "the value of \(option)")))
      case ("reuse-ids", false): options.append("--" + option)
      default: throw words.errorBefore(expected)
      }
    }
    if let path {
      self.init(source: .file(path: path, options: options), ratePerSecond: rate, nodes: nodes)
      return
    }
    guard let microseconds else { throw words.error("‘for’ and a time, such as ‘for 5s’") }
    guard microseconds <= UInt64(ScenarioFlow.operationsMax) * 1_000_000 / UInt64(rate) else {
      throw words.error("a rate and a time that give at most \(ScenarioFlow.operationsMax) operations")
    }
    self.init(source: .generated(mix, microseconds: microseconds), ratePerSecond: rate, nodes: nodes)
  }

  /// A path or value with spaces stands in double quotes.
  private static func text(_ words: inout ScenarioWords, _ expected: String) throws(ScenarioError) -> String {
    var text = try words.word(expected)
    guard text.hasPrefix("\"") else { return text }
    while text.count < 2 || !text.hasSuffix("\"") { text += " " + (try words.word("the closing quote")) }
    return String(text.dropFirst().dropLast())
  }
}
