import Foundation

/// One Swift file, as text and as code: the same lines without comments and string literals.
struct SourceText: Sendable {
  /// From the root of the repository.
  let path: String
  let lines: [String]
  let code: [String]

  init(path: String, text: String) {
    self.path = path
    lines = text.split(separator: "\n", omittingEmptySubsequences: false).map(String.init)
    code = Self.code(of: text).split(separator: "\n", omittingEmptySubsequences: false).map(String.init)
  }

  /// The target that the file belongs to: the folder below `Sources`, `Tests` or `Benchmarks`.
  var target: String {
    let parts = path.split(separator: "/")
    return parts.count > 1 ? String(parts[1]) : ""
  }

  var name: String { String(path.split(separator: "/").last ?? "") }

  /// Lines of code that `pattern` is found in, as `path:line: text`.
  /// - Parameter words: each such line has one of them; to look for them first is much faster.
  func matches(_ pattern: Regex<Substring>, with words: [String]) -> [String] {
    // By default `\b` follows Unicode, for which `keys.sorted` is one word.
    let pattern = pattern.wordBoundaryKind(.simple)
    return lines(with: words).filter { code[$0].contains(pattern) }.map { place($0) }
  }

  /// Lines of code that have the bytes of one of these words somewhere.
  func lines(with words: [String]) -> [Int] {
    code.indices.filter { index in words.contains { strstr(code[index], $0) != nil } }
  }

  func place(_ index: Int) -> String {
    "\(path):\(index + 1): \(lines[index].trimmingCharacters(in: .whitespaces))"
  }

  private enum State {
    case code
    case lineComment
    /// Closed by three quotes if `isLong`, else by one.
    case string(isLong: Bool)
  }

  /// Code within an interpolation counts as code; raw strings are not told from others.
  private static func code(of text: String) -> String {
    let characters = Array(text.unicodeScalars)
    var out = String.UnicodeScalarView()
    var state = State.code
    /// Strings that wait for the end of an interpolation, and how many parentheses are open in it.
    var waiting: [(isLong: Bool, depth: Int)] = []
    var index = 0
    func has(_ word: String) -> Bool { characters[index...].starts(with: word.unicodeScalars) }
    while index < characters.count {
      let character = characters[index]
      switch state {
      case .lineComment:
        if character == "\n" {
          state = .code
          out.append(character)
        }
      case .string(let isLong):
        if character == "\n" {
          out.append(character)
        } else if has("\\(") {
          waiting.append((isLong, 0))
          state = .code
          index += 1
        } else if character == "\\" {
          index += 1
        } else if isLong ? has("\"\"\"") : character == "\"" {
          if isLong { index += 2 }
          state = .code
          out.append("\"")
        }
      case .code:
        if has("//") {
          state = .lineComment
        } else if has("\"\"\"") {
          state = .string(isLong: true)
          out.append("\"")
          index += 2
        } else if character == "\"" {
          state = .string(isLong: false)
          out.append("\"")
        } else if character == ")", let last = waiting.last, last.depth == 0 {
          waiting.removeLast()
          state = .string(isLong: last.isLong)
        } else {
          if !waiting.isEmpty, character == "(" { waiting[waiting.count - 1].depth += 1 }
          if !waiting.isEmpty, character == ")" { waiting[waiting.count - 1].depth -= 1 }
          out.append(character)
        }
      }
      index += 1
    }
    return String(out)
  }
}

/// The files of the repository that the rules in `TidyRules` check.
struct SourceTree: Sendable {
  let root: String
  let files: [SourceText]
  let manifest: Manifest
  /// The README and all other Markdown pages.
  var documents: [(path: String, text: String)] = []

  /// The repository that this file is part of.
  static func load(from file: String = #filePath) throws -> SourceTree {
    let root = URL(fileURLWithPath: file).resolvingSymlinksInPath().deletingLastPathComponent()
      .deletingLastPathComponent().deletingLastPathComponent().deletingLastPathComponent().path
    var files: [SourceText] = []
    for folder in ["Sources", "Tests", "Benchmarks"] {
      guard let names = FileManager.default.enumerator(atPath: "\(root)/\(folder)") else { continue }
      for case let name as String in names where name.hasSuffix(".swift") {
        let text = try String(contentsOfFile: "\(root)/\(folder)/\(name)", encoding: .utf8)
        files.append(SourceText(path: "\(folder)/\(name)", text: text))
      }
    }
    files.sort { $0.path < $1.path }
    let manifest = Manifest(try String(contentsOfFile: "\(root)/Package.swift", encoding: .utf8))
    let pages = try ["docs", "Benchmarks", "Packaging", "Scripts", "Tests"].flatMap { folder in
      try FileManager.default.subpathsOfDirectory(atPath: "\(root)/\(folder)")
        .filter { $0.hasSuffix(".md") && !$0.contains(".build/") }.map { "\(folder)/\($0)" }
    }
    let documents = try (["README.md", "CHANGELOG.md"] + pages.sorted()).map {
      (path: $0, text: try String(contentsOfFile: "\(root)/\($0)", encoding: .utf8))
    }
    return SourceTree(root: root, files: files, manifest: manifest, documents: documents)
  }

  func files(under folder: String) -> [SourceText] { files.filter { $0.path.hasPrefix(folder + "/") } }
  func files(of target: String) -> [SourceText] { manifest[target].map { files(under: $0.folder) } ?? [] }

  func exists(_ path: String) -> Bool { FileManager.default.fileExists(atPath: "\(root)/\(path)") }
}

/// The targets in `Package.swift`, as far as they can be parsed from its text.
struct Manifest: Sendable {
  struct Target: Sendable, Equatable {
    var name: String
    var folder: String
    /// Names of targets, and of products' modules.
    var dependencies: [String]
  }

  let targets: [Target]

  init(_ text: String) {
    // A named list ends at the next declaration. It may use earlier lists and products.
    var lists: [Substring: [String]] = [:]
    func modules(in expression: Substring) -> [String] {
      expression.matches(of: /"([\w\-]+)"|\w+/).flatMap { word in
        word.1.map { [String($0)] } ?? lists[word.0] ?? ["unknown list \(word.0)"]
      }
    }
    for product in text.matches(of: /let (\w+): Target\.Dependency = \.product\(name: "(\w+)"/) {
      lists[product.1] = [String(product.2)]
    }
    for list in text.matches(of: /let (\w+): \[Target\.Dependency\] =((?:.|\n[ \]])*)/) {
      lists[list.1] = modules(in: list.2)
    }
    let declaration =
      #/
      \. (?: target|executableTarget|testTarget|systemLibrary ) \( \s* name: \s "([\w\-]+)",
      (?: \s* dependencies: ([^:]*) , )? \s* path: \s "([^"]+)"
      /#
    targets = text.matches(of: declaration).map {
      Target(name: String($0.1), folder: String($0.3), dependencies: modules(in: $0.2 ?? ""))
    }
  }

  subscript(name: String) -> Target? { targets.first { $0.name == name } }

  /// What a target can reach by its arrows, and its dependencies by theirs.
  func reach(of name: String) -> [String] {
    var found: [String] = []
    var waiting = self[name]?.dependencies ?? []
    while let next = waiting.popLast() {
      guard !found.contains(next) else { continue }
      found.append(next)
      waiting += self[next]?.dependencies ?? []
    }
    return found
  }
}
