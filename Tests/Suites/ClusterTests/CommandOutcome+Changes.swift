import Foundation
import TestSupport
import Testing

extension CommandOutcome {
  /// The differences between the last line of JSON and a release's answer. Only new fields do not count.
  func changes(since then: Any) throws -> [String] {
    let now = try #require(try output.jsonLines().last, "\(self)")
    return Self.changes(now, then, "")
  }

  private static func changes(_ now: Any, _ then: Any, _ path: String) -> [String] {
    if let now = now as? [String: Any], let then = then as? [String: Any] {
      // These depend on the time of the query.
      let passing = ["applied", "seconds"] + (then["balances"] == nil ? [] : ["stamp"])
      let fields = then.keys.filter { !passing.contains($0) }.sorted()
      return fields.flatMap { changes(now[$0] ?? "missing", then[$0] ?? "", "\(path)/\($0)") }
    }
    if let now = now as? [Any], let then = then as? [Any], now.count == then.count {
      return now.indices.flatMap { changes(now[$0], then[$0], "\(path)/\($0)") }
    }
    return "\(now)" == "\(then)" ? [] : ["\(path) was \(then), is \(now)"]
  }
}
