/// The entries of `--columns` for an order file, by what they name.
struct StatedOrders {
  private(set) var columns: [FileReading.Entry] = []
  /// By the file's words, as `FlowRows.word` spells them.
  private(set) var words: [(word: String, meaning: OrderWord)] = []
  /// The instrument whose rows count.
  private(set) var only: String?

  init(_ reading: FileReading) {
    for entry in reading.entries {
      let isColumn = !entry.isPair || OrderRole.allCases.contains { UsualNames.key($0.rawValue.utf8) == entry.key }
      if !isColumn, entry.key == "only" {
        only = entry.theirs
      } else if !isColumn, var meaning = OrderWord(key: entry.key),
        meaning != OrderWord() || ["add", "new"].contains(entry.key)
      {
        // To call a word a cancel does not say what a quantity in its row means.
        if meaning.kind != .cancel || entry.key == "cancelwhole" { meaning.marks.insert(.stated) }
        words.append((FlowRows.word(entry.theirs.utf8), meaning))
      } else {
        columns.append(entry)
      }
    }
  }
}
