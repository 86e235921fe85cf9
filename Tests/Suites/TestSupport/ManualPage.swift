import Foundation

/// A Markdown page, as a source of commands that a reader may type.
public struct ManualPage {
  public let path: String
  private let text: String

  public init(path: String, text: String) {
    self.path = path
    self.text = text
  }

  public static func all() throws -> [ManualPage] {
    var paths = ["README.md", "CHANGELOG.md"]
    for folder in ["docs", "Benchmarks", "Packaging", "Scripts", "Tests"] {
      let names = try FileManager.default.subpathsOfDirectory(atPath: Repository.url(folder).path)
      paths += names.filter { $0.hasSuffix(".md") && !$0.contains(".build/") }.map { "\(folder)/\($0)" }
    }
    return try paths.sorted().map { ManualPage(path: $0, text: try Repository.text(of: $0)) }
  }

  public var missingScripts: [String] {
    let paths = ["Scripts/", ".ci/"].flatMap { folder in
      text.components(separatedBy: folder).dropFirst().compactMap {
        $0.prefixMatch(of: #/[\w\-]+(?:\.\w+)?/#).map { folder + $0.output }
      }
    }
    return paths.filter { !FileManager.default.fileExists(atPath: Repository.url($0).path) }
  }

  /// The calls of `rialto` in `sh` blocks, after the prompts of other blocks, and between backticks.
  public var commands: [ManualCommand] {
    text.components(separatedBy: "```").enumerated().flatMap { index, part -> [ManualCommand] in
      let isInBlock = index % 2 == 1
      let lines = isInBlock ? Self.typedLines(in: part) : Self.quotedCode(in: part)
      return lines.filter { $0.contains("rialto ") }.flatMap(Self.calls).map {
        ManualCommand(page: path, words: $0, isInBlock: isInBlock)
      }
    }
  }

  /// The lines of each code block from a heading to the next one.
  public func blocks(under heading: String) -> [[String]] {
    let section = text.components(separatedBy: "\n#").first { $0.drop { $0 == "#" }.hasPrefix(" \(heading)\n") } ?? ""
    return section.components(separatedBy: "```").enumerated().filter { $0.offset % 2 == 1 }.map {
      $0.element.components(separatedBy: "\n").dropFirst().filter { !$0.isEmpty }
    }
  }

  private static func typedLines(in block: String) -> [String] {
    let lines = block.replacing("\\\n", with: " ").components(separatedBy: "\n")
    return lines[0] == "sh" ? lines : lines.filter { $0.hasPrefix("$ ") }
  }

  private static func quotedCode(in prose: String) -> [String] {
    prose.components(separatedBy: "`").enumerated().filter { $0.offset % 2 == 1 }.map(\.element)
  }

  /// The arguments of each call in a line of shell.
  private static func calls(in line: String) -> [[String]] {
    let substitution = #/\$\(([^)]*)\)/#
    let code = String(line.prefix { $0 != "#" })
    let parts = code.matches(of: substitution).map { String($0.1) } + [code.replacing(substitution, with: "$OUTPUT")]
    return parts.joined(separator: ";").split(whereSeparator: { ";|&<>\\".contains($0) }).compactMap { call in
      let words = call.split(whereSeparator: { $0.isWhitespace || $0 == "\"" }).map(String.init)
      guard let start = words.firstIndex(of: "rialto") else { return nil }
      // Elsewhere the word names a user, a file or a service.
      let before = words[..<start]
      let isProgram = before.allSatisfy { ["$", "sudo", "time"].contains($0) || $0.contains("=") }
      return isProgram || before.contains("exec") ? Array(words[(start + 1)...]) : nil
    }
  }
}
