import Foundation
import TestSupport
import Testing

/// Lints the source tree for rules that no compiler checks, and that every review would otherwise have to check.
@Suite("Tidy", .takesTurns)
struct TidyTests {
  static let rules: [(name: String, check: @Sendable (TidyRules) -> [String])] = [
    ("imports follow the arrows", { $0.imports() }),
    ("targets list their indirect dependencies", { $0.indirectDependencies() }),
    ("pure targets are pure", { $0.purity() }),
    ("libsodium is initialised", { $0.sodiumStarts() }),
    ("no forbidden words", { $0.forbiddenWords() }),
    ("the words of the field", { $0.vocabulary() }),
    ("the README and the guide are short", { $0.firstPageLengths() }),
    ("links resolve", { $0.links() }),
    ("files and lines are short enough", { $0.sizes() }),
    ("every limit is used", { $0.limits() }),
    (
      "every option is read",
      { UnreadOptions(in: $0.tree.files(under: "Sources/CommandLine") + $0.tree.files(under: "Benchmarks")).faults }
    ),
    ("pure targets iterate nothing unordered", { $0.unorderedIteration() }),
    ("each test is in a @Suite(.takesTurns)", { $0.suitesTakeTurns() }),
    ("scripts are sound", { $0.scripts() }),
    ("targets have folders, folders have targets", { $0.targets() }),
  ]

  private static let tree = Result { try SourceTree.load() }

  @Test("the repository keeps the rule", arguments: rules.map(\.name))
  func keeps(name: String) throws {
    let tree = try Self.tree.get()
    #expect(tree.files.count > 100 && tree.manifest.targets.count > 10, "the tree was not found at \(tree.root)")
    let rule = try #require(Self.rules.first { $0.name == name })
    let found = rule.check(TidyRules(tree: tree))
    #expect(found.isEmpty, "\(name):\n\(found.joined(separator: "\n"))")
  }
}

/// Shows that each lint rule can fail. Each rule gets an input that violates it, and a similar input that does not.
@Suite("Tidy rules can fail", .takesTurns)
struct TidyMutationTests {
  static let manifest = """
    let deque: Target.Dependency = .product(name: "DequeModule", package: "swift-collections")
    let primitives: [Target.Dependency] = ["COpenSSL", "Primitives"]
    let replica: [Target.Dependency] =
      primitives + [
        "Replica", deque,
      ]

    let package = Package(targets: [
      .target(name: "Primitives", dependencies: ["COpenSSL"], path: "Sources/Core/Primitives"),
      .target(
        name: "Replica",
        dependencies: primitives + [deque],
        path: "Sources/Replica",
        exclude: ["Notes"]),
      // A shell.
      .target(name: "Node", dependencies: replica, path: "Sources/Node", swiftSettings: commandSettings),
      .target(name: "Wire", dependencies: primitives, path: "Sources/Wire"),
      .executableTarget(name: "Pipeline", dependencies: replica, path: "Benchmarks/Pipeline"),
      .testTarget(name: "ReplicaTests", path: "Tests/ReplicaTests"),
    ])
    """

  /// A tree with one file more than the limits that nothing else uses.
  static func rules(_ path: String, _ text: String, limits: String = "", root: String = "/nonexistent") -> TidyRules {
    let files = [
      SourceText(path: path, text: text),
      SourceText(path: "Sources/Core/Primitives/Limits.swift", text: "enum Limits {\n\(limits)\n}"),
    ]
    return TidyRules(tree: SourceTree(root: root, files: files, manifest: Manifest(manifest)))
  }

  @Test("the manifest is read: names, paths, arrows, products")
  func manifest() {
    let manifest = Manifest(Self.manifest)
    #expect(manifest.targets.map(\.name) == ["Primitives", "Replica", "Node", "Wire", "Pipeline", "ReplicaTests"])
    #expect(manifest["Replica"]?.dependencies == ["COpenSSL", "Primitives", "DequeModule"])
    #expect(manifest["Pipeline"]?.folder == "Benchmarks/Pipeline")
    #expect(manifest["ReplicaTests"]?.folder == "Tests/ReplicaTests")
    #expect(manifest.reach(of: "Node").sorted() == ["COpenSSL", "DequeModule", "Primitives", "Replica"])
  }

  @Test("an indirect dependency that is not listed is found")
  func indirectDependencies() {
    func found(_ text: String) -> [String] {
      TidyRules(tree: SourceTree(root: "/nonexistent", files: [], manifest: Manifest(text))).indirectDependencies()
    }
    #expect(found(Self.manifest) == [])
    let direct = Self.manifest.replacing("dependencies: primitives,", with: #"dependencies: ["Primitives"],"#)
    #expect(found(direct) == ["Package.swift: add COpenSSL to the dependencies of Wire"])
  }

  @Test(
    "imports beyond the arrows are found",
    arguments: [
      ("Sources/Replica/A.swift", "import Foundation", false), ("Sources/Replica/A.swift", "import Glibc", false),
      ("Sources/Replica/A.swift", "import NIOCore", false), ("Sources/Replica/A.swift", "import Node", false),
      ("Sources/Replica/A.swift", "@preconcurrency import Dispatch", false),
      ("Sources/Replica/A.swift", "import COpenSSL", false),
      ("Sources/Replica/A.swift", "import struct Foundation.Date", false),
      ("Sources/Core/Primitives/A.swift", "import DequeModule", false), ("Sources/Stray/A.swift", "let a = 1", false),
      ("Sources/Replica/A.swift", "import DequeModule\nimport Primitives", true),
      ("Sources/Replica/A.swift", "// import Foundation", true), ("Sources/Node/A.swift", "import Foundation", true),
      ("Sources/Node/A.swift", "import Primitives", true), ("Sources/Node/A.swift", "import NIOCore", false),
      ("Sources/Node/A.swift", "import Glibc", true), ("Sources/Wire/A.swift", "import Foundation", true),
      ("Sources/Wire/A.swift", "#if canImport(Glibc)\n  import Glibc\n#endif", false),
    ])
  func imports(path: String, text: String, isFine: Bool) {
    #expect(Self.rules(path, text).imports().isEmpty == isFine, "\(text)")
  }

  @Test(
    "what is not pure is found",
    arguments: [
      ("let now = Date()", false), ("let n = Int.random(in: 0..<3)", false), ("var x: Double = 1", false),
      ("let f = Float(1)", false), ("let p = Double.pi", false), ("Task { }", false), ("Task.detached { }", false),
      ("list.shuffled()", false),
      ("let s = \"\\(Double(1))\"", false), ("let s = \"Double\"", true), ("/// A Double.", true),
      ("let doubled = 2", true), ("struct Tasks {}", true), ("let floatless = 1 // Float", true),
    ])
  func purity(text: String, isFine: Bool) {
    #expect(Self.rules("Sources/Replica/A.swift", text).purity().isEmpty == isFine, "\(text)")
    #expect(Self.rules("Sources/Node/A.swift", text).purity().isEmpty, "shells may")
  }

  @Test("libsodium without its start is found")
  func sodiumStarts() {
    #expect(Self.rules("Sources/Node/A.swift", "import CSodium").sodiumStarts().count == 1)
    #expect(Self.rules("Sources/Node/A.swift", "import CSodium\nSodium.start()").sodiumStarts().isEmpty)
  }

  @Test(
    "forbidden words are found",
    arguments: [
      ("fatalError(\"no\")", false), ("let a = try! b()", false), ("// TODO: later", false), ("/// FIXME", false),
      ("preconditionFailure(\"fatalError(\")", true), ("let a = try? b()", true), ("let todos = 1", true),
    ])
  func words(text: String, isFine: Bool) {
    #expect(Self.rules("Sources/Node/A.swift", text).forbiddenWords().isEmpty == isFine, "\(text)")
  }

  @Test(
    "private words are found in names, messages and comments, and their replacement is named",
    arguments: [
      ("func beginAnew() {}", "again"), ("final class HTTP_Door {}", "listener"), ("/// Whoever asks.", "the actor"),
      ("log(\"the order was taken back\")", "roll back"), ("var goesOn = true", "continue"),
      ("func amend() {}", nil), ("// Orders go once, or go only later.", nil), ("let indoors = 1", nil),
      ("struct MoneyQuestion {}", "query"), ("var isUnderWay = true", "in flight"), ("let questionBytesMax = 1", nil),
    ] as [(String, String?)])
  func vocabulary(text: String, instead: String?) {
    let found = Self.rules("Sources/Node/A.swift", text).vocabulary()
    #expect(found.count == (instead == nil ? 0 : 1), "\(found)")
    if let instead { #expect(found.first?.contains(instead) == true) }
  }

  @Test("a long README or guide is found; other pages may be long")
  func firstPageLengths() {
    func found(_ path: String, extraWords: Int) -> Int {
      var tree = Self.rules("Sources/Node/A.swift", "").tree
      tree.documents = [(path, String(repeating: "word\n", count: TidyRules.firstPageWordsMax + extraWords))]
      return TidyRules(tree: tree).firstPageLengths().count
    }
    #expect(found("README.md", extraWords: 0) == 0)
    #expect(found("README.md", extraWords: 1) == 1)
    #expect(found("docs/guide.md", extraWords: 1) == 1)
    #expect(found("docs/orders.md", extraWords: 1) == 0)
  }

  @Test(
    "links to no file or no heading are found",
    arguments: [
      ("[a](../b.md)", true), ("[a](b.md)", false), ("![a](gone.png)", false), ("[a](../../../docs/b.md)", false),
      ("[a](../b.md#a-nodes-cancel-after)", true), ("[a](../b.md#gone)", false), ("[a](../b.md#comment)", false),
      ("# Own\n[a](#own)", true), ("[a](#twice)", false), ("[a](../b.md#twice-1)", true),
      ("[a](../b.md#twice-2)", false), ("[a](../b.md), [two\nlines](gone.md)", false), ("[`a`](gone.md)", false),
      ("[a](https://example.org/gone)", true), ("`list[0](gone)`", true), ("```\n[a](gone.md)\n```", true),
    ])
  func links(text: String, isFine: Bool) {
    var tree = Self.rules("Sources/Node/A.swift", "").tree
    let other = "# A node's `cancel-after`\n```sh\n# comment\n```\n## Twice\n## Twice"
    tree.documents = [("docs/reference/a.md", text), ("docs/b.md", other)]
    #expect(TidyRules(tree: tree).links().isEmpty == isFine, "\(text)")
  }

  @Test("a page that only the code names is found")
  func pagesInCode() {
    var tree = Self.rules("Sources/Node/A.swift", "// See docs/b.md.\nlog(\"see docs/gone.md\")").tree
    tree.documents = [("docs/b.md", "")]
    #expect(TidyRules(tree: tree).links() == ["Sources/Node/A.swift:2: there is no docs/gone.md"])
  }

  @Test("long lines and files are found")
  func sizes() {
    let line = String(repeating: "é", count: 120)
    #expect(Self.rules("Tests/X/A.swift", line).sizes().isEmpty)
    #expect(Self.rules("Tests/X/A.swift", line + "x").sizes().count == 1)
    let file = String(repeating: "let a = 1\n", count: 600)
    #expect(Self.rules("Benchmarks/X/A.swift", file).sizes().isEmpty)
    #expect(Self.rules("Benchmarks/X/A.swift", file + "x\n").sizes().count == 1)
  }

  @Test("a limit that only a comment or a longer name mentions is unused")
  func limits() {
    let limits = "  public static let batchMax = 1"
    func found(_ text: String) -> Int { Self.rules("Sources/Node/A.swift", text, limits: limits).limits().count }
    #expect(found("let a = Limits.batchMax") == 0)
    #expect(found("let a = Limits.batchMax.advanced(by: 1)") == 0)
    #expect(found("// Limits.batchMax") == 1)
    #expect(found("let a = Limits.batchMaximum") == 1)
    #expect(Self.rules("Sources/Node/A.swift", "").limits().count == 1, "no limit at all")
  }

  @Test(
    "iteration in no order is found",
    arguments: [
      ("for (a, b) in table { }", false), ("for a in self.table { }", false), ("let a = table.keys.sorted()", false),
      ("let a = table.map { $0 }", false), ("for a in seen { }", false), ("let a = self.seen.filter { $0 > 1 }", false),
      ("for a in made { }", false), ("let a = table[1]", true), ("for a in table[1] { }", true),
      ("let a = table.count", true), ("let a = seen.contains(1)", true), ("for a in tables { }", true),
      ("let a = other.table.map { $0 }", true), ("for a in list { }", true), ("for a in pairs { }", true),
    ])
  func unordered(text: String, isFine: Bool) {
    let declarations = """
      private var table: [Dot: Int] = [:]
      var seen: Set<Int> = []
      let made = Set<Int>([1])
      var list: [Int] = []
      var pairs: [(a: Int, b: Int)] = []

      """
    let rules = Self.rules("Sources/Replica/A.swift", declarations + text)
    #expect(rules.unorderedIteration().isEmpty == isFine, "\(text)")
  }

  @Test(
    "a test that would not wait for its turn is found",
    arguments: [
      ("struct A", false), ("@Suite(.serialized) struct A", false), ("@Suite(.takesTurns) struct A", true),
      ("@Suite(\"a\", .runsAlone)\nstruct A", true), ("extension A", true),
      ("@Suite(.takesTurns) struct A {\n}\n\nstruct B", false),
    ])
  func turns(head: String, isFine: Bool) {
    #expect(Self.rules("Tests/Suites/A.swift", head + " {\n  @Test func a() {}\n}").suitesTakeTurns().isEmpty == isFine)
  }

  @Test("scripts that are not executable, not bash, or not in the index are found")
  func scripts() throws {
    let root = FileManager.default.temporaryDirectory.appendingPathComponent("tidy-\(UUID().uuidString)").path
    defer { try? FileManager.default.removeItem(atPath: root) }
    func write(_ name: String, _ text: String, mode: Int) throws {
      let path = "\(root)/\(name)"
      try FileManager.default.createDirectory(
        atPath: (path as NSString).deletingLastPathComponent, withIntermediateDirectories: true)
      try text.write(toFile: path, atomically: true, encoding: .utf8)
      try FileManager.default.setAttributes([.posixPermissions: mode], ofItemAtPath: path)
    }
    func found() -> Int { Self.rules("Sources/Node/A.swift", "", root: root).scripts().count }
    #expect(found() == 2, "empty folders")
    try write("Scripts/good", "echo good\n", mode: 0o755)
    try write(".ci/run", "echo good\n", mode: 0o755)
    try write("Scripts/README.md", "A good [script](goods).\n", mode: 0o644)
    #expect(found() == 1, "not in the index")
    try write("Scripts/README.md", "[good](good), [plain](plain), [broken](broken)\n", mode: 0o644)
    #expect(found() == 0)
    try write("Scripts/plain", "echo good\n", mode: 0o644)
    #expect(found() == 1)
    try write("Scripts/broken", "if true; then\n", mode: 0o755)
    #expect(found() == 2)
  }

  @Test("a target without a folder, and a folder without a target, are found")
  func targets() throws {
    let root = FileManager.default.temporaryDirectory.appendingPathComponent("tidy-\(UUID().uuidString)").path
    defer { try? FileManager.default.removeItem(atPath: root) }
    func make(_ folder: String) throws {
      try FileManager.default.createDirectory(atPath: "\(root)/\(folder)", withIntermediateDirectories: true)
    }
    func found() -> [String] { Self.rules("Sources/Node/A.swift", "", root: root).targets() }
    for folder in ["Sources/Core/Primitives", "Sources/Replica", "Sources/Node", "Sources/Wire", "Benchmarks/Pipeline"]
    {
      try make(folder)
    }
    #expect(found().contains { $0.contains("ReplicaTests") })
    try make("Tests/ReplicaTests")
    #expect(!found().contains { $0.contains("folder") })
    try make("Sources/Stray")
    #expect(found().contains { $0.hasPrefix("Sources/Stray") })
  }
}
