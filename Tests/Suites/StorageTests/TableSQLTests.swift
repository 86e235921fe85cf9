import TestSupport
import Testing

@testable import Storage

@Suite(.takesTurns) struct TableSQLTests {
  @Test func derivedTablesHaveTheColumnsThatSQLiteFinds() throws {
    let shapes = try TableShape.ofNewFile()
    for table in DerivedTable.all {
      var columns = try #require(shapes.first { $0.name == table.name }).columns
      // Released nodes exchange the rows of orders in this order.
      if table.name == "orders" { columns[22...25] = ["triggered", "first_dot", "changed_by", "changed_stamp"] }
      #expect(table.sql.columns == columns)
      #expect(table.seededColumns.allSatisfy(columns.contains), "\(table.name)")
    }
  }

  @Test func commentsAndConstraintsAreNoColumns() {
    let schema = """
      CREATE TABLE t (  -- one, two (three
        a INTEGER DEFAULT -1, b GENERATED ALWAYS AS (max(a, 1)), c,
        PRIMARY KEY (a, c)
      );
      CREATE TABLE u (d)
      """
    let table = TableSQL("t", in: schema)
    #expect(table.insert == "INSERT INTO t (a, c) VALUES (?, ?)" && table.looseColumns == ["c"])
  }
}
