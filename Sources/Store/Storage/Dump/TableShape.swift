import Primitives

/// A table's name, and the names of the columns that it stores.
package struct TableShape: Equatable, Sendable {
  package let name: String
  package let columns: [String]

  package init(name: String, columns: [String]) { (self.name, self.columns) = (name, columns) }

  /// No columns if there is no such table. Generated columns are not among them.
  init(_ name: String, in database: SQLiteConnection) throws(StoreError) {
    self.init(name: name, columns: try database.rows("SELECT name FROM pragma_table_info(?)", [name]) { $0.string(0) })
  }

  /// The tables of a new file of this version, by name.
  static func ofNewFile() throws(StoreError) -> [TableShape] {
    let database = try SQLiteConnection(":memory:")
    try StoreSchema.complete(database, identity: StoreIdentity(cluster: .zero, node: NodeID(.zero)))
    let names = try database.rows("SELECT name FROM sqlite_master WHERE type = 'table' ORDER BY name") { $0.string(0) }
    return try names.map { (name) throws(StoreError) in try TableShape(name, in: database) }
  }

  var columnList: String { columns.map { "\"\($0)\"" }.joined(separator: ", ") }
}
