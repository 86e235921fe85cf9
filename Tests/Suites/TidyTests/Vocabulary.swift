import Foundation

/// Words that readers stumble over, each with the words that the field uses instead.
enum Vocabulary {
  private static let banned: [(forms: [String], instead: String)] = [
    (["anew"], "again, rebuild, reload"),
    (["whoever"], "name the actor"),
    (["take back", "takes back", "taken back", "taking back", "took back"], "roll back, undo"),
    (["go on", "goes on", "going on", "went on"], "continue"),
    (["lay aside", "lays aside", "laid aside"], "roll back, set aside"),
    (["made for"], "designed for"),
    (["vouch", "vouches", "vouched"], "acknowledge"),
    (["witness", "witnesses"], "source"),
    (["door", "doors", "doorkeeper"], "listener, admission"),
    (["account room", "account rooms"], "account session"),
    (["mend", "mends", "mended", "mending"], "repair"),
    (["in good order"], "cleanly"),
    (["on purpose"], "injected, deliberately"),
    (["undo journal"], "undo log"),
    (["arrival journal"], "arrival history"),
    (["question", "questions"], "query, request"),
    (["under way"], "in flight"),
    (["present state", "node present", "saved present"], "read model"),
    (["table writer", "table keeper", "table thread", "tables pace", "tables pacer"], "history …"),
    (["audit writer", "audit backlog", "audit seed", "audit position"], "history …"),
  ]

  /// Names in the library and in JSON that were released with a banned word.
  private static let released = ["questionBytesMax", "\"questions\"", "\"question\""]

  /// The banned words of a file, in names, strings and comments, as `path:line: "word": write …`.
  static func faults(in text: String, path: String) -> [String] {
    var found: [String] = []
    let lines = text.split(separator: "\n", omittingEmptySubsequences: false).map(String.init)
    let lowered = lines.map { $0.lowercased() }
    for (forms, instead) in banned {
      for form in forms {
        // Splitting into words is slow, so only lines that have all parts are split.
        let parts = form.split(separator: " ").map(String.init)
        let longest = parts.max { $0.count < $1.count } ?? form
        guard strstr(text, longest) != nil || strstr(text, longest.capitalized) != nil else { continue }
        for index in lines.indices where strstr(lowered[index], longest) != nil {
          guard parts.allSatisfy({ strstr(lowered[index], $0) != nil }) else { continue }
          let line = released.reduce(lines[index]) { $0.replacingOccurrences(of: $1, with: "") }
          if strstr(words(of: line), " \(form) ") != nil {
            found.append("\(path):\(index + 1): \"\(form)\": write \(instead)")
          }
        }
      }
    }
    return found
  }

  /// The line in lower case, with a space around each word, also inside names: `beginAnew` has two words.
  private static func words(of line: String) -> String {
    var out = " "
    var previous: Character = " "
    for character in line {
      if character.isUppercase, previous.isLowercase { out += " " }
      out += character.isLetter || character == " " ? character.lowercased() : " \(character) "
      previous = character
    }
    return out + " "
  }
}
