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

extension String {
  /// The string, quoted as one shell argument.
  package var quotedForShell: String {
    let isPlain = !isEmpty && allSatisfy { $0.isLetter || $0.isNumber || "/._-+:@%,=".contains($0) }
    return isPlain ? self : "'" + replacingOccurrences(of: "'", with: "'\\''") + "'"
  }
}
