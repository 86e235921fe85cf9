import Foundation

/// The headings and relative links of a Markdown file, outside its code.
struct MarkdownPage {
  let path: String
  /// The anchors that GitHub gives the headings.
  private(set) var anchors: Set<String> = []
  /// Each target is a path from the root of the repository, with its `#anchor` if the link has one.
  private(set) var links: [(place: String, target: String)] = []

  init(path: String, text: String) {
    self.path = path
    var isCode = false
    for (index, line) in text.components(separatedBy: "\n").enumerated() {
      if line.drop(while: \.isWhitespace).hasPrefix("```") { isCode.toggle() }
      guard !isCode else { continue }
      if line.hasPrefix("#") { addAnchor(of: line) }
      guard strstr(line, "](") != nil else { continue }
      for match in line.matches(of: #/`[^`]*`|\]\(([^)\s]+)/#) {
        guard let link = match.1, !link.contains(":") else { continue }
        links.append((place: "\(path):\(index + 1)", target: resolve(link)))
      }
    }
  }

  private mutating func addAnchor(of heading: String) {
    let title = heading.drop { $0 == "#" || $0 == " " }.lowercased()
    let name = title.filter { $0.isLetter || $0.isNumber || " -_".contains($0) }.replacing(" ", with: "-")
    var repeats = 0
    while !anchors.insert(repeats == 0 ? name : "\(name)-\(repeats)").inserted { repeats += 1 }
  }

  private func resolve(_ link: Substring) -> String {
    if link.hasPrefix("#") { return path + link }
    var names = Array(path.split(separator: "/").dropLast())
    for name in link.split(separator: "/") where name != "." {
      if name == "..", let last = names.last, last != ".." { names.removeLast() } else { names.append(name) }
    }
    return names.joined(separator: "/")
  }
}
