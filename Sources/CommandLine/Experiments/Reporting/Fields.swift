import Formats
import Plots
import RialtoClient

/// The fields of a report, or of one of its rows. Each is declared once, with its JSON key, label, unit and value.
///
/// The declarations yield the JSON, the help text that explains it, and the `Table`s that show it. Tables read the JSON
/// rather than the report, so `bench all` can show a result that another process printed.
package struct Fields<Subject> {
  package typealias Value = (Subject) -> (any JSONMember)?

  /// The table of the fields that were added here. Set its note and add charts or derived columns directly.
  package var table: Table
  /// The tables of groups and lists, and further views of the same JSON.
  package var parts: [Table] = []
  private var members: [(key: String, isOptional: Bool, value: Value)] = []
  private var explanations: [(key: String, text: String)] = []

  package init(_ table: Table, _ describe: (inout Fields) -> Void) {
    self.table = table
    describe(&self)
  }

  /// Adds a field that people see.
  /// - Parameters:
  ///   - help: says more than the label in `--help`.
  ///   - isOptional: leaves the key out if the value is nil, instead of writing `null`.
  package mutating func add(
    _ key: String, _ label: String, _ unit: DisplayUnit = .count, help: String? = nil, isOptional: Bool = false,
    value: @escaping Value
  ) {
    table.show(key, label, unit)
    detail(key, help: help ?? (label == key ? "" : label), isOptional: isOptional, value: value)
  }

  /// Adds a field that only JSON and CSV have.
  package mutating func detail(_ key: String, help: String = "", isOptional: Bool = false, value: @escaping Value) {
    members.append((key, isOptional, value))
    explanations.append((key, help))
  }

  /// Adds an object, shown as a list of labels and values.
  package mutating func group<Part>(
    _ key: String, _ title: String, isOptional: Bool = false, of part: @escaping (Subject) -> Part?,
    _ describe: (inout Fields<Part>) -> Void
  ) {
    let fields = Fields<Part>(Table(title, isTransposed: true) { [$0[key]] }, describe)
    detail(key, help: title + ":", isOptional: isOptional) { part($0).map(fields.json) }
    adopt(fields)
  }

  /// Adds an array of objects, shown as a table. A column can read the number of its row under the key `#`.
  package mutating func list<Row>(
    _ key: String, _ title: String, of rows: @escaping (Subject) -> [Row], _ describe: (inout Fields<Row>) -> Void
  ) {
    let table = Table(title) { $0[key].items.enumerated().map { $1.adding(["#": "\($0 + 1)"]) } }
    let fields = Fields<Row>(table, describe)
    detail(key, help: title + "; each:") { rows($0).map(fields.json) }
    adopt(fields)
  }

  private mutating func adopt<Part>(_ fields: Fields<Part>) {
    parts.append(fields.table)
    explanations += fields.explanations.map { ("  " + $0.key, $0.text) }
  }

  package var tables: [Table] { parts + [table] }

  /// The keys of all fields, including those of groups and lists.
  var keys: [String] { explanations.map { String($0.key.drop { $0 == " " }) } }

  package func json(_ subject: Subject) -> JSONLine {
    var line = JSONLine()
    for member in members {
      let value = member.value(subject)
      if value != nil || !member.isOptional { line.add(member.key, value) }
    }
    return line
  }

  /// The keys and their meanings, for a terminal of 80 columns.
  package var help: String {
    let indent = String(repeating: " ", count: 28)
    let lines = explanations.flatMap { key, text -> [String] in
      let meaning = text.isEmpty ? [] : Drawing.wrapped(text, columns: 79 - indent.count, indent: "")
      let key = "  " + key
      guard let first = meaning.first, key.count < indent.count else { return [key] + meaning.map { indent + $0 } }
      return [key + indent.dropFirst(key.count) + first] + meaning.dropFirst().map { indent + $0 }
    }
    return (["Fields of --json:"] + lines).joined(separator: "\n")
  }
}
