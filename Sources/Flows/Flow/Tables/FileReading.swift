/// What the user says about a file: the options `--columns` and `--time-format`.
public struct FileReading: Sendable {
  /// Rialto's name for one of the file's columns or words.
  struct Entry: Sendable {
    let ours: String
    /// A column's name, its number from 1, or a word.
    let theirs: String
    /// False for a name that stands at its column's place in the list.
    let isPair: Bool

    var key: String { UsualNames.key(ours.utf8) }
  }

  /// As the user wrote it.
  package private(set) var columns: String?
  private(set) var entries: [Entry] = []
  private(set) var timeFormat: TimeFormat?

  public init() {}

  /// - Parameter columns: names in the order of the columns, or pairs `OURS=THEIRS`, with commas between them.
  package init(columns: String?, timeFormat: String?) throws(FlowFileError) {
    if let columns { add(columns) }
    guard let timeFormat else { return }
    self.timeFormat = TimeFormat(timeFormat)
    guard self.timeFormat != nil else {
      throw FlowFileError(line: 1, column: nil, .other("--time-format must be " + TimeFormat.forms))
    }
  }

  var isEmpty: Bool { entries.isEmpty && timeFormat == nil }

  /// A later entry overrules an earlier one.
  mutating func add(_ text: String) {
    func trimmed(_ part: Substring) -> String { part.split(separator: " ").joined(separator: " ") }
    columns = columns.map { $0 + "," + text } ?? text
    for part in text.split(separator: ",", omittingEmptySubsequences: false) {
      let sides = part.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false).map(trimmed)
      let isPair = sides.count == 2
      let theirs = isPair ? sides[1] : "\(entries.count { !$0.isPair } + 1)"
      entries.append(Entry(ours: ["", "-"].contains(sides[0]) ? "skip" : sides[0], theirs: theirs, isPair: isPair))
    }
  }

  static func unknownName(_ entry: Entry, known: [String]) -> FlowFileError {
    let reason = "--columns has the unknown name '\(entry.ours)'; use \(known.joined(separator: ", ")), "
    return FlowFileError(line: 1, column: nil, .other(reason + "and write Rialto's name before the file's"))
  }

  /// - Throws: for a name that no column of a recording has.
  func checkRecordingNames() throws(FlowFileError) {
    let names = ColumnRole.stated.flatMap(UsualNames.names) + ["skip"]
    for entry in entries where UsualNames.columns(named: names, among: [entry.key]).allSatisfy(\.isEmpty) {
      throw Self.unknownName(entry, known: ColumnRole.stated.map(\.rawValue) + ["skip"])
    }
  }

  static func absence(of entries: [Entry], line: Int) -> FlowFileError {
    let list = entries.map(\.theirs).joined(separator: ", ")
    return FlowFileError(line: line, column: nil, .other("the file lacks a column that --columns names (\(list))"))
  }

  /// An option with its value, as a shell takes it.
  package static func option(_ name: String, _ value: String) -> String {
    let isPlain = value.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "_-=,.%/:".contains($0)) }
    return "\(name) " + (isPlain ? value : "'" + value.replacing("'", with: #"'\''"#) + "'")
  }
}

extension TableLine {
  /// - Returns: nil if the line lacks one of these columns.
  func stating(_ entries: [FileReading.Entry]) -> TableLine? {
    var line = self
    for entry in entries {
      guard let position = position(of: entry.theirs), keys.indices.contains(position) else { return nil }
      line.state(entry.key, at: position)
    }
    return line
  }

  private func position(of column: String) -> Int? {
    if let number = Int(column), number > 0 { return number - 1 }
    let key = UsualNames.key(column.utf8)
    return names.firstIndex(of: column) ?? names.firstIndex { !key.isEmpty && UsualNames.key($0.utf8) == key }
  }

  /// How `--columns` refers to a column.
  func reference(to position: Int) -> String {
    let name = names[position]
    let isPlain = name.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || $0 == "_") }
    return isPlain && !name.isEmpty && self.position(of: name) == position ? name : "\(position + 1)"
  }
}
