/// The file records whether its node is secure, so that a node that starts from a backup does not come back open.
extension Store {
  /// Whether a secure node opened the file in a directory last; false if there is no readable file.
  package static func isMarkedSecure(directory: String) -> Bool {
    guard let database = try? openForReading(in: directory) else { return false }
    return (try? hasSecureMark(database)) == true
  }

  fileprivate static func hasSecureMark(_ database: SQLiteConnection) throws(StoreError) -> Bool {
    try database.integer("SELECT count(*) FROM identity WHERE name = 'secure'") != 0
  }
}

extension StoreFile {
  package func mark(isSecure: Bool) throws(StoreError) {
    guard try Store.hasSecureMark(database) != isSecure else { return }
    try write {
      try database.run(
        isSecure ? "INSERT INTO identity VALUES ('secure', 'true')" : "DELETE FROM identity WHERE name = 'secure'")
    }
  }
}
