import Foundation

/// Opens a node's SQLite file that has corrupted pages, so that its intact parts can be read.
///
/// SQLite refuses to open a file whose schema it cannot read, and the schema is stored in pages like all other data. A
/// newly created file has the same schema in the same pages. So if schema pages are lost, this type copies the
/// corrupted file, and replaces those pages in the copy with the pages of a new file.
enum DamagedFile {
  /// - Parameter scratch: a directory for copies, which the caller removes.
  /// - Returns: of the file or of a copy, what SQLite can open; nil if nothing can be read.
  /// - Throws: `otherProgram` for somebody else's database.
  static func open(_ path: String, identity: StoreIdentity, scratch: String) throws(StoreError) -> String? {
    try checkpointWAL(path)
    if isReadable(path) { return path }
    let fresh = try Store.open(directory: scratch + "/fresh", identity: identity)
    fresh.close(checkpointingWAL: true)
    let copy = scratch + "/copy.sqlite"
    do {
      try FileManager.default.copyItem(atPath: path, toPath: copy)
      try lengthen(copy)
      if !isReadable(copy) { try putTables(of: fresh.reader.path, into: copy) }
    } catch {
      throw .io(path: copy, code: EIO, message: "the damaged file cannot be copied: \(error)")
    }
    return isReadable(copy) ? copy : nil
  }

  /// Moves the write-ahead log into the file: pages are moved whatever they hold.
  private static func checkpointWAL(_ path: String) throws(StoreError) {
    let database = try SQLiteConnection(path)
    // Without this, nothing at all is read of a file that has lost its end.
    try database.execute("PRAGMA writable_schema = ON")
    // It is in the first page, and read without the list of tables. Before a first reading SQLite knows of no log.
    let application = try database.integer("PRAGMA application_id") ?? 0
    guard application == Int64(Store.applicationID) else {
      throw .otherProgram(path: path, applicationID: Int32(truncatingIfNeeded: application))
    }
    try database.checkpointWAL()
  }

  private static func isReadable(_ path: String) -> Bool {
    let tables = try? SQLiteConnection(path).integer("SELECT count(sql) FROM sqlite_master")
    return tables ?? 0 > 0
  }

  /// A file that has lost its end gets as many pages as its first one says that there are.
  private static func lengthen(_ copy: String) throws {
    let file = try FileHandle(forUpdating: URL(fileURLWithPath: copy))
    defer { try? file.close() }
    let header = try [UInt8](file.read(upToCount: fileHeaderBytes) ?? Data())
    guard header.count == fileHeaderBytes else { return }
    let bytes = header[28..<32].reduce(0) { $0 << 8 | UInt64($1) } * UInt64(Store.pageBytes)
    if try file.seekToEnd() < bytes { try file.truncate(atOffset: bytes) }
  }

  // MARK: The list of tables

  /// Does nothing if the first page locates the list of tables on other pages than in a new file, because the tables
  /// are then on other pages too.
  private static func putTables(of fresh: String, into copy: String) throws {
    let model = try [UInt8](Data(contentsOf: URL(fileURLWithPath: fresh)))
    let file = try FileHandle(forUpdating: URL(fileURLWithPath: copy))
    defer { try? file.close() }
    let first = try [UInt8](file.read(upToCount: Store.pageBytes) ?? Data())
    let pages = children(first[...])
    guard !pages.isEmpty, pages == children(model.prefix(Store.pageBytes)) else { return }
    for number in pages where number > 1 && number * Store.pageBytes <= model.count {
      let index = (number - 1) * Store.pageBytes
      let page = model[index..<index + Store.pageBytes]
      // A list of more than two levels is none that this version writes.
      guard page.first == leafType else { return }
      try file.seek(toOffset: UInt64(index))
      try file.write(contentsOf: Data(page))
    }
  }

  private static let innerType: UInt8 = 5
  private static let leafType: UInt8 = 13
  /// The first page begins with what is said of the whole file.
  private static let fileHeaderBytes = 100
  private static let innerHeaderBytes = 12

  /// Numbers of the pages below the first one, as SQLite's file format has them; none if it is a leaf.
  private static func children(_ page: ArraySlice<UInt8>) -> [Int] {
    let start = page.startIndex
    func number(_ offset: Int, _ count: Int) -> Int {
      guard offset + count <= page.count else { return 0 }
      return page[start + offset..<start + offset + count].reduce(0) { $0 << 8 | Int($1) }
    }
    guard number(fileHeaderBytes, 1) == Int(innerType) else { return [] }
    let cells = (0..<number(fileHeaderBytes + 3, 2)).map { number(fileHeaderBytes + innerHeaderBytes + 2 * $0, 2) }
    return cells.map { number($0, 4) } + [number(fileHeaderBytes + 8, 4)]
  }
}
