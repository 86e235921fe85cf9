import Primitives
import TestSupport
import Testing

@testable import Storage

@Suite(.takesTurns) struct TableDumpTests {
  private static let identity = StoreIdentity(cluster: .zero, node: NodeID(.zero))
  private static let query =
    "SELECT dot, stamp, typeof(target_client_order_id), quote(target_client_order_id) || "
    + "hex(target_client_order_id) FROM rejections ORDER BY dot"

  /// Fills a column that takes any type with values of all types.
  private func parts(in directory: String, rows: Int) throws -> (parts: [TableDump.Part], rows: [[String]]) {
    let store = try Store.open(directory: directory, identity: Self.identity)
    var generator = SeededGenerator(seed: 5)
    let edges = [
      "NULL", "''", "x''", "x'00ff'", "CAST(x'ff00fe' AS TEXT)", "1.5", "\(Int64.min)", "\(Int64.max)", "'7'",
    ]
    try store.file.write {
      for row in 0..<rows {
        let number = Int64(truncatingIfNeeded: generator.next()) >> Int64(generator.below(64))
        let value = generator.chance(1, of: 2) ? edges[row % edges.count] : "\(number)"
        try store.file.database.execute("INSERT INTO rejections VALUES (\(row), \(number), 1, 2, 3, 4, \(value))")
      }
      try store.file.database.execute(
        "CREATE TABLE mine (a); INSERT INTO mine VALUES (1); ALTER TABLE fills ADD COLUMN b")
    }
    let dump = try TableDump(store.reader, logThrough: nil)
    var parts: [TableDump.Part] = []
    while let part = try dump.next() { parts.append(part) }
    return (parts, try contents(store.reader))
  }

  private func contents(_ store: StoreReader) throws -> [[String]] {
    try store.database.rows(Self.query) { row in (0..<4).map(row.string) }
  }

  @Test func everyValueComesBackWithItsTypeAndUsersTablesStayBehind() throws {
    let (source, target) = (try TemporaryDirectory(), try TemporaryDirectory())
    let (parts, rows) = try parts(in: source.path, rows: 6_000)
    let loader = try TableLoader(directory: target.path, identity: Self.identity, mark: .version7)
    for part in parts { try loader.add(part) }
    #expect(throws: StoreError.self) { try Store.openReadOnly(directory: target.path) }
    try loader.finish(isSecure: true) { _, _ in }

    let (copy, original) = (
      try Store.openReadOnly(directory: target.path), try Store.openReadOnly(directory: source.path)
    )
    #expect(try contents(copy) == rows && rows.count == 6_000)
    #expect(try copy.mark() == .version7 && Store.isMarkedSecure(directory: target.path))
    let names = "SELECT name FROM sqlite_master WHERE name <> 'mine' ORDER BY name"
    #expect(try copy.database.rows(names) { $0.string(0) } == original.database.rows(names) { $0.string(0) })
    #expect(try !StoreSchema.hasTable("mine", copy.database))
  }

  @Test func aTableOrColumnOfANewerVersionIsRefused() throws {
    let target = try TemporaryDirectory()
    let loader = try TableLoader(directory: target.path, identity: Self.identity, mark: .plain)
    #expect(throws: CodecError.self) { try loader.add(.rows([5])) }
    for (name, columns) in [
      ("later", ["a"]), ("fills", ["number", "later"]), ("fills", []), ("fills; --", ["number"]),
    ] {
      #expect(throws: CodecError.self) { try loader.add(.table(TableShape(name: name, columns: columns))) }
    }
  }

  @Test func changedRowsAreLoadedOrRefused() throws {
    let (source, target) = (try TemporaryDirectory(), try TemporaryDirectory())
    let parts = try parts(in: source.path, rows: 20).parts
    let index = try #require(
      parts.firstIndex { if case .table(let table) = $0 { table.name == "rejections" } else { false } })
    let bytes: [UInt8] = if case .rows(let bytes) = parts[index + 1] { bytes } else { [] }
    try #require(!bytes.isEmpty)
    let loader = try TableLoader(directory: target.path, identity: Self.identity, mark: .plain)
    var generator = SeededGenerator(seed: 6)
    var refused = 0
    for _ in 0..<500 {
      var changed = bytes
      changed[Int(generator.below(UInt64(bytes.count)))] = UInt8(generator.below(8))
      try loader.add(parts[index])
      do { try loader.add(.rows(changed)) } catch is CodecError { refused += 1 }
    }
    #expect((1..<500).contains(refused))
  }
}
