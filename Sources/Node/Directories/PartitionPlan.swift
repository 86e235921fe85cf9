import RialtoClient

package struct PartitionPlan: Codable, Hashable {
  let groups: [[String]]
  let isOneWay: Bool

  package init(groups: [[String]], isOneWay: Bool) { (self.groups, self.isOneWay) = (groups, isOneWay) }

  package static func groups(_ text: String, isOneWay: Bool) throws -> [[String]] {
    let groups = text.split(separator: "/", omittingEmptySubsequences: false).map {
      $0.split(separator: ",", omittingEmptySubsequences: false).map(String.init)
    }
    let advice = "Write groups of names, such as n1,n2/n3."
    guard groups.count >= 2, !groups.joined().contains("") else {
      throw CommandError("'\(text)' is not a valid partition", advice: advice)
    }
    var seen: Set<String> = []
    for name in groups.joined() where !seen.insert(name).inserted {
      throw CommandError("'\(name)' is named twice", advice: advice)
    }
    guard !isOneWay || groups.count == 2 else {
      throw CommandError("--one-way needs two groups, but \(groups.count) were given", advice: advice)
    }
    return groups
  }

  package func cuts(of name: String) -> [(name: String, direction: CutLink.Direction)] {
    guard let own = groups.firstIndex(where: { $0.contains(name) }) else { return [] }
    if isOneWay { return own == 1 ? groups[0].map { ($0, .inbound) } : [] }
    return groups.indices.filter { $0 != own }.flatMap { groups[$0] }.map { ($0, .both) }
  }
}
