import Foundation

/// Lint rules for the source tree. Each rule returns its violations as readable lines, and returns no lines if it
/// holds.
struct TidyRules {
  /// Values in, effects out: no clock, thread, socket, file, randomness but from a seed, or unordered iteration.
  static let pureTargets = [
    "Primitives", "OrderBook", "EventLog", "Journal", "ReadModel", "Membership", "Gossip", "Replica", "Runtime",
    "Simulator", "Scenarios", "Flow", "FIX", "Captures", "Grammar", "ScenarioLanguage",
  ]
  /// The modules that a pure target may import besides pure targets.
  static let importsOfPureTargets = [
    "Primitives": ["CInet", "COpenSSL", "CSodium"], "OrderBook": ["CMemory"], "ReadModel": ["CMemory", "DequeModule"],
    "Replica": ["DequeModule"], "FIX": ["DequeModule"], "Simulator": ["Oracle", "HeapModule"],
  ]
  /// What a shell may use of the system, besides its arrows.
  static let systemModules = ["Foundation", "FoundationEssentials", "Dispatch", "Glibc", "Synchronization"]
  /// The modules of the product `RialtoClient`, which programs on other systems import.
  static let libraryTargets = ["RialtoClient", "OrderBook", "Primitives", "Wire"]
  static let fileLinesMax = 600
  static let lineColumnsMax = 120
  /// The pages that a new user reads from start to end. All others may be as long as their subject needs.
  static let firstPages = ["README.md", "docs/guide.md"]
  static let firstPageWordsMax = 1_500

  /// Bounds that nothing in Sources uses, each with its reason.
  static let unusedLimits: [String: String] = [:]
  /// Dictionaries and sets of pure targets that code goes through, as `Target.name`, each with its reason.
  static let unorderedIterations: [String: String] = [:]

  let tree: SourceTree

  // MARK: Arrows and purity

  /// Each target lists the dependencies of its dependencies. Otherwise an incremental build can produce a program that
  /// crashes.
  func indirectDependencies() -> [String] {
    tree.manifest.targets.flatMap { target in
      tree.manifest.reach(of: target.name).filter { !target.dependencies.contains($0) }.sorted()
        .map { "Package.swift: add \($0) to the dependencies of \(target.name)" }
    }
  }

  /// Pure targets import the pure targets below them, and their listed exceptions. Shells import what they can reach,
  /// and the system. The library imports no Glibc.
  func imports() -> [String] {
    let pattern =
      #/
      ^\s* (?: @\w+ \s+ )* (?: (?: public|package|internal|private|fileprivate ) \s+ )?
      import \s+ (?: (?: struct|class|enum|protocol|func|var|let|typealias ) \s+ )? (\w+)
      /#
    var found: [String] = []
    for file in tree.files(under: "Sources") + tree.files(under: "Benchmarks") {
      let target = tree.manifest.targets.first { file.path.hasPrefix($0.folder + "/") }
      guard let target else {
        found.append("\(file.path): no target of Package.swift has this folder")
        continue
      }
      let isPure = Self.pureTargets.contains(target.name)
      let system = Self.systemModules.filter { $0 != "Glibc" || !Self.libraryTargets.contains(target.name) }
      let reach = tree.manifest.reach(of: target.name)
      let pure = Self.pureTargets + Self.importsOfPureTargets[target.name, default: []]
      let allowed = isPure ? reach.filter(pure.contains) : reach + system
      for index in file.lines(with: ["import"]) {
        guard let match = file.code[index].firstMatch(of: pattern) else { continue }
        if !allowed.contains(String(match.1)) { found.append(file.place(index)) }
      }
    }
    return found
  }

  /// Pure targets do not read clocks, draw from the system, use floating point or start tasks.
  func purity() -> [String] {
    let pattern =
      #/
      \bDate\( | \.random\( | \.shuffled\(\) | \.randomElement\(\) | \bTask(?: \. | \s*\{ )
      | \b (?: Double|Float|Float16|Float80|CGFloat ) \b
      | \b (?: ContinuousClock|SuspendingClock|SystemRandomNumberGenerator|DispatchQueue|Thread ) \b
      /#
    let words = ["Date", "random", "shuffled", "Task", "Double", "Float", "Clock", "Random", "Dispatch", "Thread"]
    return Self.pureTargets.flatMap { tree.files(of: $0) }.flatMap { $0.matches(pattern, with: words) }
  }

  /// Each file that uses libsodium initialises it, because no other code is sure to have run before.
  func sodiumStarts() -> [String] {
    (tree.files(under: "Sources") + tree.files(under: "Benchmarks")).filter { file in
      !file.lines(with: ["import CSodium"]).isEmpty && file.lines(with: ["Sodium.start()", "sodium_init()"]).isEmpty
    }
    .map { "\($0.path): call Sodium.start() before libsodium is used" }
  }

  // MARK: Text

  /// Invariants are preconditions and errors are typed; the code holds no notes about unfinished work.
  func forbiddenWords() -> [String] {
    let code = /\bfatalError\(|\btry!/
    let anywhere = /\b(?:TODO|FIXME)\b/.wordBoundaryKind(.simple)
    return tree.files(under: "Sources").flatMap { file in
      let notes = file.lines.indices.filter { index in
        ["TODO", "FIXME"].contains { (word: String) in strstr(file.lines[index], word) != nil }
          && file.lines[index].contains(anywhere)
      }
      return file.matches(code, with: ["fatalError", "try!"]) + notes.map { file.place($0) }
    }
  }

  /// The product, the laboratory and the documents use the words of the field.
  func vocabulary() -> [String] {
    let sources = (tree.files(under: "Sources") + tree.files(under: "Benchmarks")).map {
      (path: $0.path, text: $0.lines.joined(separator: "\n"))
    }
    return (sources + tree.documents).flatMap { Vocabulary.faults(in: $0.text, path: $0.path) }
  }

  func firstPageLengths() -> [String] {
    tree.documents.filter { Self.firstPages.contains($0.path) }.compactMap { page in
      let words = page.text.split(whereSeparator: \.isWhitespace).count
      return words > Self.firstPageWordsMax ? "\(page.path): \(words) words, \(Self.firstPageWordsMax) at most" : nil
    }
  }

  /// Every relative link of a document leads to a file, and its anchor to a heading there. So does every `docs/….md`
  /// that a comment or message names.
  func links() -> [String] {
    let pages = tree.documents.map { MarkdownPage(path: $0.path, text: $0.text) }
    let anchors = Dictionary(uniqueKeysWithValues: pages.map { ($0.path, $0.anchors) })
    func resolves(_ target: String) -> Bool {
      let parts = target.components(separatedBy: "#")
      if parts.count > 1 { return anchors[parts[0]]?.contains(parts[1]) == true }
      return anchors[target] != nil || !target.hasPrefix("..") && tree.exists(target)
    }
    var links = pages.flatMap(\.links)
    for file in tree.files(under: "Sources") + tree.files(under: "Benchmarks") {
      for (index, line) in file.lines.enumerated() where strstr(line, "docs/") != nil {
        for match in line.matches(of: #/docs/[\w/\-]+\.md(?:#[\w\-]+)?/#) {
          links.append((place: "\(file.path):\(index + 1)", target: String(match.output)))
        }
      }
    }
    return links.filter { !resolves($0.target) }.map { "\($0.place): there is no \($0.target)" }
  }

  func sizes() -> [String] {
    tree.files.flatMap { file in
      var found: [String] = []
      let count = file.lines.last == "" ? file.lines.count - 1 : file.lines.count
      if count > Self.fileLinesMax { found.append("\(file.path): \(count) lines, \(Self.fileLinesMax) at most") }
      for (index, line) in file.lines.enumerated() where line.count > Self.lineColumnsMax {
        found.append("\(file.path):\(index + 1): \(line.count) columns, \(Self.lineColumnsMax) at most")
      }
      return found
    }
  }

  // MARK: Limits

  /// A bound that nothing enforces is a promise that nobody keeps.
  func limits() -> [String] {
    let home = "Sources/Core/Primitives/Limits.swift"
    guard let limits = tree.files.first(where: { $0.path == home }) else { return ["\(home) is not there"] }
    let names = limits.code.flatMap { $0.matches(of: /static let (\w+)/).map { String($0.1) } }
    let others = tree.files(under: "Sources").filter { $0.path != home }
    var found: [String] = names.isEmpty ? ["\(home) names no limit"] : []
    let uses = others.flatMap { file in
      file.lines(with: ["Limits."]).flatMap { line in
        file.code[line].matches(of: /\bLimits\.(\w+)/.wordBoundaryKind(.simple)).map { String($0.1) }
      }
    }
    let used = Set(uses)
    for name in names {
      let isUsed = used.contains(name)
      if !isUsed, Self.unusedLimits[name] == nil { found.append("Limits.\(name) is used nowhere") }
      if isUsed, Self.unusedLimits[name] != nil { found.append("Limits.\(name) is used: no exception is needed") }
    }
    for name in Self.unusedLimits.keys.sorted() where !names.contains(name) {
      found.append("the exception for Limits.\(name) is for nothing")
    }
    return found
  }

  // MARK: Order

  /// The order of a `Dictionary` or `Set` differs from process to process: pure targets look things up in them only.
  ///
  /// By name and per target, so another thing of the same name counts as well; give it another name.
  func unorderedIteration() -> [String] {
    let declaration =
      #/
      \b (?: var|let ) \s+ (\w+)
      (?: \s*:\s* (?: \[ [\w.<>]+ \s*:\s* [^\]]+ \] | (?: Set|Dictionary )< )
        | \s*=\s* (?: \[ [\w.<>]+ \s*:\s* [^\]]+ \]\( | (?: Set|Dictionary )< ) )
      /#
    return Self.pureTargets.flatMap { target -> [String] in
      let files = tree.files(of: target)
      let pattern = declaration.wordBoundaryKind(.simple)
      let names = files.flatMap { file in
        file.lines(with: ["[", "Set<", "Dictionary<"]).flatMap {
          file.code[$0].matches(of: pattern).map { String($0.1) }
        }
      }
      return Set(names).sorted().flatMap { name -> [String] in
        guard Self.unorderedIterations["\(target).\(name)"] == nil else { return [] }
        let members =
          "map|flatMap|compactMap|filter|forEach|reduce|sorted|enumerated|first|min|max|allSatisfy|keys|values"
        let text = "\\bin (?:self\\.)?\(name)\\b(?!\\[)|(?:^|[^\\w.]|self\\.)\(name)\\.(?:\(members))\\b"
        guard let use = try? Regex<Substring>(text, as: Substring.self) else { return ["no pattern for \(name)"] }
        return files.flatMap { $0.matches(use, with: [name]) }
      }
    }
  }

  // MARK: Tests

  /// Each test is in a suite that limits how many tests run at once. An extension has the traits of its type.
  func suitesTakeTurns() -> [String] {
    tree.files(under: "Tests/Suites").flatMap { file -> [String] in
      let lines = file.lines
      let tests = lines.indices.filter { lines[$0].drop(while: \.isWhitespace).hasPrefix("@Test") }
      return tests.compactMap { test -> String? in
        let start = lines[...test].lastIndex { $0.first == "@" || $0.first?.isLetter == true } ?? 0
        let head = lines[...start].reversed().prefix { !$0.isEmpty }
        let waits = head.contains { $0.contains(".takesTurns") || $0.contains(".runsAlone") }
        return waits || lines[start].hasPrefix("extension ") ? nil : file.place(test)
      }
    }
  }

  // MARK: Scripts and targets

  /// Each script is executable bash, and Scripts/README.md links to each one of its folder.
  func scripts() -> [String] {
    let index = (try? String(contentsOfFile: "\(tree.root)/Scripts/README.md", encoding: .utf8)) ?? ""
    var found: [String] = []
    for folder in ["Scripts", ".ci"] {
      let names = (try? FileManager.default.contentsOfDirectory(atPath: "\(tree.root)/\(folder)")) ?? []
      if names.isEmpty { found.append("\(folder) holds nothing") }
      for name in names.sorted() where name != "README.md" {
        let path = "\(tree.root)/\(folder)/\(name)"
        if folder == "Scripts", !index.contains("](\(name))") { found.append("Scripts/README.md lacks \(name)") }
        if !FileManager.default.isExecutableFile(atPath: path) { found.append("\(folder)/\(name) is not executable") }
        if let complaint = Self.bashComplaint(path) { found.append("\(folder)/\(name): \(complaint)") }
      }
    }
    return found
  }

  /// - Returns: what `bash -n` says; nil if it is content.
  static func bashComplaint(_ path: String) -> String? {
    let bash = Process()
    let output = Pipe()
    bash.executableURL = URL(fileURLWithPath: "/bin/bash")
    bash.arguments = ["-n", path]
    bash.standardError = output
    bash.standardOutput = FileHandle.nullDevice
    do { try bash.run() } catch { return "bash cannot be run: \(error)" }
    let text = String(decoding: output.fileHandleForReading.readDataToEndOfFile(), as: UTF8.self)
    bash.waitUntilExit()
    return bash.terminationStatus == 0 ? nil : text.isEmpty ? "bash refuses it" : text
  }

  /// Each target has its folder, and each folder its target.
  func targets() -> [String] {
    let targets = tree.manifest.targets
    var found = targets.filter { !tree.exists($0.folder) }.map { "target \($0.name): there is no folder \($0.folder)" }
    for name in Self.pureTargets where tree.manifest[name] == nil { found.append("there is no target \(name)") }
    // What `bench all` has written lies with what it is about.
    let homes = targets.map(\.folder) + ["Benchmarks/Report"]
    // A folder may group those of several targets.
    func check(_ folder: String) {
      let names = (try? FileManager.default.contentsOfDirectory(atPath: "\(tree.root)/\(folder)")) ?? []
      for name in names.sorted() where !name.hasPrefix(".") && !homes.contains("\(folder)/\(name)") {
        let isGroup = homes.contains { $0.hasPrefix("\(folder)/\(name)/") }
        if isGroup { check("\(folder)/\(name)") } else { found.append("\(folder)/\(name) belongs to no target") }
      }
    }
    ["Sources", "Benchmarks"].forEach(check)
    return found
  }
}
