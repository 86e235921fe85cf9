import CSQLite
import Foundation
import OrderBook
import Primitives
import TestSupport
import Testing

@testable import Storage

/// The behaviour of `SQLiteConnection` on which the store relies.
@Suite(.takesTurns) struct SQLiteConnectionTests {
  private let directory: TemporaryDirectory

  init() throws { directory = try TemporaryDirectory() }

  private func connect() throws -> SQLiteConnection {
    try SQLiteConnection(directory.database, flags: SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE)
  }

  @Test func anAmountIsStoredAsItsDescription() throws {
    let connection = try connect()
    var generator = SeededGenerator(seed: 1)
    let one: UInt128 = 1_000_000_000_000_000_000
    var all: [UInt128] = [0, 1, one - 1, one, one * 10, (one << 64) - 1, one << 64, Amount.max.units, .max]
    for _ in 0..<2_000 {
      let units = (UInt128(generator.next()) << 64 | UInt128(generator.next())) >> generator.below(128)
      all.append(units - units % (0..<generator.below(24)).reduce(1) { power, _ in power * 10 })
    }
    for amount in all.map(Amount.init(units:)) {
      #expect(try connection.string("SELECT ?", [amount]) == amount.description)
    }
  }

  @Test("a bulk statement stores texts and blobs whole, also those that find no room", arguments: [1, 9, 75, 200])
  func bulkBytes(count: Int) throws {
    let connection = try connect()
    try connection.execute("CREATE TABLE notes (number INTEGER PRIMARY KEY, text NOT NULL, bytes NOT NULL)")
    let texts = (0..<count).map { String(repeating: "\($0 % 10)", count: [0, 7, 300, 40_000][$0 % 4]) }
    try BulkStatement(into: "notes", "number, text, bytes").run(count, in: connection) { place, row in
      row.put(Int64(place))
      row.put(string: texts[place])
      Array(texts[place].utf8).withUnsafeBytes { row.put(blob: $0) }
    }
    let sql = "SELECT text, bytes, typeof(text) || typeof(bytes) FROM notes ORDER BY number"
    let found = try connection.rows(sql) { [$0.string(0), $0.string(1), $0.string(2)] }
    #expect(found == texts.map { [$0, $0, "textblob"] })
  }

  @Test func aFailedTransactionLeavesNothingAndSaysWhy() throws {
    let connection = try connect()
    try connection.execute("CREATE TABLE notes (number INTEGER UNIQUE, text)")
    let error = storeError {
      try connection.transaction {
        try connection.run("INSERT INTO notes VALUES (?, ?)", [1, "first"])
        try connection.run("INSERT INTO notes VALUES (?, ?)", [1, "second"])
      }
    }
    let unique = SQLITE_CONSTRAINT | 8 << 8
    #expect(error == .sqlite(code: unique, message: "UNIQUE constraint failed: notes.number"))
    #expect(!connection.isInTransaction)
    struct Enough: Error {}
    #expect(
      storeError {
        try connection.transaction {
          try connection.run("INSERT INTO notes VALUES (?, ?)", [1, "first"])
          throw Enough()
        }
      } == .sqlite(code: SQLITE_ERROR, message: "Enough()"))
    #expect(try connection.integer("SELECT count(*) FROM notes") == 0)
    try connection.transaction { try connection.run("INSERT INTO notes VALUES (?, ?)", [1, "first"]) }
    #expect(try connection.string("SELECT text FROM notes") == "first")
  }

  @Test func statementsOutliveAChangeOfTheSchema() throws {
    let (one, other) = (try connect(), try connect())
    try one.execute("CREATE TABLE notes (number INTEGER)")
    for change in ["ALTER TABLE notes ADD COLUMN text", "CREATE INDEX by_number ON notes (number)"] {
      try one.run("INSERT INTO notes (number) VALUES (?)", [7])
      _ = try one.rows("SELECT * FROM notes WHERE number = ?", [7]) { $0.int(0) }
      try other.execute(change)
      try one.run("INSERT INTO notes (number) VALUES (?)", [7])
      let found = try one.rows("SELECT * FROM notes WHERE number = ?", [7]) { sqlite3_column_count($0.handle) }
      #expect(found.allSatisfy { $0 == 2 } && found.count.isMultiple(of: 2))
    }
  }

  /// SQLite reads some settings when it compiles the statement that asks for them.
  @Test func aSettingIsReadAsItIsNow() throws {
    let connection = try connect()
    for (value, expected) in [("OFF", "0"), ("FULL", "2"), ("NORMAL", "1"), ("FULL", "2")] {
      try connection.set("synchronous", value, reads: expected)
    }
  }

  @Test func nothingRunsAfterItIsClosed() throws {
    let connection = try connect()
    try connection.run("CREATE TABLE notes (number INTEGER)")
    connection.close()
    connection.close()
    connection.wait(milliseconds: 1)
    #expect(storeError { try connection.run("CREATE TABLE notes (number INTEGER)") } == .closed)
    #expect(storeError { try connection.execute("SELECT 1") } == .closed)
    #expect(storeError { try connection.checkpointWAL() } == .closed)
  }

  /// Values come back as they went in.
  @Test func valuesAreKept() throws {
    let connection = try connect()
    let hash = StoreIdentity.ours.cluster
    let row = try connection.first(
      "SELECT ?, ?, ?, ?, ?, ?, ?", [UInt64.max, "é\0x", "", [UInt8](), hash, nil as Int?, [0, 1] as [UInt8]]
    ) { row in
      #expect(row.bits(0) == .max && row.string(1) == "é\0x" && row.string(2) == "" && !row.isNull(2))
      #expect(!row.isNull(3) && row.bytes(3) == [] && row.hash(3) == nil)
      #expect(row.hash(4) == hash && row.bytes(4) == hash.bytes)
      #expect(row.isNull(5) && row.bytes(6) == [0, 1])
      return true
    }
    #expect(row == true)
  }
}
