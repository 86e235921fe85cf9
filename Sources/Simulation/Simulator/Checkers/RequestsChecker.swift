import OrderBook
import Primitives

/// Checks that a signed request takes effect once: the first entry with its id decides, unless that is a void copy.
/// Every later one is rejected, as `repeated` or with the cause of the first.
struct RequestsChecker: Checker {
  let name = "requests"
  /// By request id. Looked up only.
  private var firsts: [UInt64: (dot: Dot, second: UInt64, rejection: RejectCause?)] = [:]

  mutating func finalised(_ item: FinalEntry, _ node: SimulatedNode, _ world: Simulation) -> String? {
    guard let id = item.entry.command?.requestID, id != 0 else { return nil }
    let second = item.entry.stamp.second
    guard let first = firsts[id], second <= first.second + Limits.clientOrderIDWindowMilliseconds / 1_000 else {
      if item.rejection != .sealed { firsts[id] = (item.dot, second, item.rejection) }
      return item.rejection == .repeated ? "\(item.dot) is called a repeat, but is the first of its request" : nil
    }
    let expected = first.rejection ?? .repeated
    return item.rejection == expected ? nil : "\(item.dot) repeats the request of \(first.dot), and is decided again"
  }
}
