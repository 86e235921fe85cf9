/// A table's stored columns, and the SQL statements that list all of those columns.
///
/// The columns are parsed from the table's `CREATE TABLE` statement, which is their only declaration. That statement is
/// not generated, because `DamagedFile` needs it to have the same bytes in old and new files.
struct TableSQL {
  let columns: [String]
  /// The columns whose type is not `INTEGER`.
  let looseColumns: Set<String>
  /// With commas between them.
  let columnList: String
  let select: String
  /// Each takes one value for each column.
  let insert: String
  let insertOrReplace: String
  let insertOrIgnore: String

  /// - Parameters:
  ///   - schema: SQL that creates the table.
  ///   - last: these columns move to the end.
  init(_ name: String, in schema: String, endingWith last: [String] = []) {
    let stored = Self.definitions(of: name, in: schema).filter { $0[0] != "PRIMARY" && !$0.contains("GENERATED") }
    columns = stored.map { $0[0] }.filter { !last.contains($0) } + last
    looseColumns = Set(stored.filter { !$0.contains("INTEGER") }.map { $0[0] })
    columnList = columns.joined(separator: ", ")
    select = "SELECT \(columnList) FROM \(name)"
    let row = "INTO \(name) (\(columnList)) VALUES (\(columns.map { _ in "?" }.joined(separator: ", ")))"
    (insert, insertOrReplace, insertOrIgnore) = ("INSERT \(row)", "INSERT OR REPLACE \(row)", "INSERT OR IGNORE \(row)")
  }

  /// The words of each column and constraint, without comments and parentheses.
  private static func definitions(of name: String, in schema: String) -> [[String]] {
    guard let head = schema.utf8.firstRange(of: " \(name) (".utf8) else { preconditionFailure("no table \(name)") }
    var (text, depth, isComment) = ("", 0, false)
    for scalar in schema.unicodeScalars[head.upperBound...] {
      isComment = isComment ? scalar != "\n" : scalar == "-" && text.hasSuffix("-")
      if isComment, text.hasSuffix("-") { text.removeLast() }
      if isComment { continue }
      depth += scalar == "(" ? 1 : scalar == ")" ? -1 : 0
      if depth < 0 { break }
      if depth == 0, scalar != ")" { text.unicodeScalars.append(scalar) }
    }
    return text.split(separator: ",").map { $0.split(whereSeparator: \.isWhitespace).map(String.init) }
  }
}
