import Primitives

/// Reads the commits that a stopped node has left in its journal.
extension StoreLog {
  private func journalMark() throws(StoreError) -> JournalMark? {
    guard let bytes = try reader.record(JournalMark.key) else { return nil }
    let mark = try? bytes.withReader { (reader) throws(CodecError) in
      JournalMark(
        id: try reader.readFixed("id", as: UInt64.self), filed: try reader.readFixed("filed", as: UInt64.self))
    }
    guard let mark else { throw .damagedRecord(key: JournalMark.key) }
    return mark
  }

  /// Files the commits that an unclean shutdown left in the journal, and ends the journal.
  /// - Parameters:
  ///   - directory: where the journal is.
  ///   - acceptsLoss: files what comes before damage.
  /// - Throws: `damagedJournal` unless loss is accepted; nothing is changed then.
  func settleJournal(in directory: String, acceptsLoss: Bool = false) throws(StoreError) {
    guard let mark = try journalMark() else { return }
    let files = JournalFiles(in: directory)
    let (places, fault) = try files.scan(id: mark.id, after: mark.filed)
    if let fault, fault.needsSalvage, !acceptsLoss { throw fault }
    reader.note(journalFault: fault)
    journal = JournalFiler(mark: mark, files: files)
    try file(places)
    try endJournal()
  }

  /// Lets a reader see what is in the journal as well, up to damage.
  ///
  /// SQLite looks for a name among the connection's temporary tables first. So the tables that the commits change are
  /// copied there, and the commits are filed into the copies.
  /// - Complexity: O(bytes of the log), if the journal has batches that the tables lack.
  func shadowJournal() throws(StoreError) {
    guard let mark = try journalMark() else { return }
    let files = JournalFiles(in: reader.directory)
    let (places, fault) = try files.scan(id: mark.id, after: mark.filed)
    reader.note(journalFault: fault)
    var copied: Set<String> = []
    for first in stride(from: 0, to: places.count, by: Self.shadowedAtOnce) {
      let commits = try files.read(places.dropFirst(first).prefix(Self.shadowedAtOnce), id: mark.id)
      let changesLog = commits.contains { !$0.rows.isEmpty || !$0.ends.isEmpty }
      for table in ["records", "checkpoints"] + (changesLog ? ["log", "void_log", "void_orders"] : [])
      where copied.insert(table).inserted {
        try shadow(table)
      }
      try insert(commits)
      try inserted(commits)
    }
  }

  private static let shadowedAtOnce = 256

  private func shadow(_ table: String) throws(StoreError) {
    let definitions = try database.rows(
      "SELECT name, sql FROM main.sqlite_master WHERE tbl_name = ? AND type IN ('table', 'index') AND sql NOT NULL "
        + "ORDER BY type DESC", [table]
    ) { (name: $0.string(0), sql: $0.string(1)) }
    for (name, sql) in definitions {
      try database.execute(sql.replacing(" \(name) ", with: " temp.\(name) ", maxReplacements: 1))
    }
    // In the order of the rows: some questions go by it.
    let order = ["log", "void_log"].contains(table) ? " ORDER BY rowid" : ""
    try database.execute("INSERT INTO temp.\(table) SELECT * FROM main.\(table)\(order)")
  }
}
