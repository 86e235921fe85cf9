import Journal
import Primitives

/// Identifies the active journal, and its newest commit that has been copied into SQLite.
///
/// The SQLite file stores the mark as a record for as long as that journal is valid.
struct JournalMark {
  static let key = "journal"

  let id: UInt64
  /// The newest journal commit that the database has.
  var filed: UInt64 = 0

  var bytes: [UInt8] {
    var writer = ByteWriter(reserving: 16)
    writer.writeFixed(id)
    writer.writeFixed(filed)
    return writer.bytes
  }
}

/// Copies commits from the journal into the database. The code calls this *filing*.
extension StoreLog {
  /// The most that one transaction files, unless a single commit is longer.
  package static let filedBytesMax = 8 << 20

  /// From here on commits go into a new journal first, and the file alone may lack the newest.
  /// - Parameter reserves: whether the first segments get their length now.
  package func beginJournal(reserves: Bool) throws(StoreError) -> OpenJournal {
    let files = JournalFiles(in: reader.directory)
    try files.prepare(reserves: reserves)
    let mark = JournalMark(id: .random(in: 1 ... .max))
    try file.write { try put(JournalMark.key, mark.bytes) }
    database.limitBursts()
    journal = JournalFiler(mark: mark, files: files)
    return OpenJournal(id: mark.id, files: files, history: StoreProgress(file, reader, journal, index))
  }

  /// The tables have every commit: the file is all there is, and the journal is void.
  package func endJournal() throws(StoreError) {
    try file.write { try database.run("DELETE FROM records WHERE key = ?", [JournalMark.key]) }
    journal = nil
  }

  /// The state of copying ("filing") commits from the active journal into SQLite.
  struct JournalFiler {
    var mark: JournalMark
    let files: JournalFiles
    /// The segment of the newest filed commit.
    var segment = 0
    /// The newest commit that is durable in the database, and so survives a power failure.
    var synced: UInt64 = 0
  }

  /// Files those of these commits that are not filed yet.
  ///
  /// The transaction is synced only if it leaves a segment behind: until then the journal has what a power cut takes.
  /// - Throws: `locked` if another program is writing; `damagedJournal`; `io` stops all writing.
  package func file(_ places: [JournalPosition]) throws(StoreError) {
    while var filing = journal {
      let part = places.drop { $0.number <= filing.mark.filed }.prefix(bytes: Self.filedBytesMax)
      guard let last = part.last else { return }
      let commits = try filing.files.read(part, id: filing.mark.id)
      let isSynced = part.contains { $0.segment != filing.segment }
      filing.mark.filed = last.number
      filing.segment = last.segment
      if isSynced { filing.synced = last.number }
      let mark = filing.mark.bytes
      let body = { [self] in
        try insert(commits)
        try put(JournalMark.key, mark)
      }
      if isSynced { try file.write(body) } else { try file.writeUnsynced(body) }
      journal = filing
      try inserted(commits)
    }
  }

  // MARK: Commits that a stopped node has left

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

  /// Lets a reader also see the contents of the journal, up to any damage.
  ///
  /// SQLite looks for a name among the connection's temporary tables first. So the tables that the commits change are
  /// copied there, and the commits are applied to the copies.
  /// - Complexity: O(bytes of the log), if the journal has batches that the database lacks.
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
    // Keep the order of the rows, because some queries depend on it.
    let order = ["log", "void_log"].contains(table) ? " ORDER BY rowid" : ""
    try database.execute("INSERT INTO temp.\(table) SELECT * FROM main.\(table)\(order)")
  }
}

extension ArraySlice<JournalPosition> {
  /// The first commits, up to and including the one with which they reach this many bytes.
  package func prefix(bytes most: Int) -> Self {
    var bytes = 0
    return prefix { place in
      defer { bytes += place.byteCount }
      return bytes < most
    }
  }
}
