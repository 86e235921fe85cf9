import Foundation

extension Sequence {
  /// In the order of names as people count: `n2` before `n10`.
  package func sorted(byName name: (Element) -> String) -> [Element] {
    sorted {
      let (one, other) = (name($0), name($1))
      let order = one.compare(other, options: .numeric)
      return order == .orderedSame ? one < other : order == .orderedAscending
    }
  }
}
