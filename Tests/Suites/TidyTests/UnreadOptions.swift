import Foundation

/// Finds options that a command accepts but never reads. A read in `validate` or `review` does not count.
struct UnreadOptions {
  /// A struct with options.
  private struct Holder {
    let name: String
    let path: String
    /// Each with its type, if it is a group.
    var options: [(name: String, group: String?)] = []
    /// The names in its other code, and each pair of them that a dot joins.
    var words: Set<String> = []
  }

  /// Parsing is all that these need.
  private static let selfServing = ["ClusterSecretOption"]

  private var holders: [Holder] = []
  private let files: [SourceText]

  init(in files: [SourceText]) {
    self.files = files
    for file in files where !file.lines(with: ["@Option", "@Flag", "@Argument"]).isEmpty {
      // The laboratory gets the arguments of its commands as they were typed.
      for start in file.lines(with: ["struct "]) where !file.code[start].contains("LaboratoryCommand") {
        guard let name = file.code[start].firstMatch(of: /struct (\w+)/)?.1 else { continue }
        var holder = Holder(name: String(name), path: file.path)
        Self.read(file, from: start, into: &holder)
        if !holder.options.isEmpty { holders.append(holder) }
      }
    }
    for file in files {
      for start in file.code.indices where file.code[start].hasPrefix("extension ") {
        let name = file.code[start].firstMatch(of: /extension (?:\w+\.)*(\w+)/)?.1 ?? ""
        for place in holders.indices where holders[place].name == name {
          Self.read(file, from: start, into: &holders[place])
        }
      }
    }
  }

  var faults: [String] {
    holders.filter { !Self.selfServing.contains($0.name) }.flatMap { holder in
      let users = holders.flatMap { user in user.options.filter { $0.group == holder.name }.map { (user, $0.name) } }
      return holder.options.flatMap { option -> [String] in
        if Self.selfServing.contains(option.group ?? "") || reads(holder, option.name) { return [] }
        // A group leaves this option to its users, so each of them must read it.
        let duties = users.isEmpty ? [(holder, option.name)] : users.map { ($0, "\($1).\(option.name)") }
        return duties.filter { !reads($0, $1) }.map { "\($0.path): \($0.name) never reads \($1)" }
      }
    }
  }

  /// Whether the struct itself reads it, or code that is handed the struct, in any file of its folder.
  private func reads(_ holder: Holder, _ word: String) -> Bool {
    if holder.words.contains(word) { return true }
    return files.contains { file in
      let folder = file.path.dropLast(file.name.count)
      return file.lines(with: [holder.name]).contains { line in
        !file.code[line].contains("@OptionGroup")
          && file.code[line].matches(of: /(\w+): (?:\w+\.)*(\w+)/).contains { found in
            found.2 == holder.name
              && files.contains { $0.path.hasPrefix(folder) && !$0.lines(with: ["\(found.1).\(word)"]).isEmpty }
          }
      }
    }
  }

  private static func read(_ file: SourceText, from start: Int, into holder: inout Holder) {
    var (line, isDeclaring, isGroup) = (start + 1, false, false)
    let last = end(ofBlockAt: start, file)
    while line < last {
      let code = file.code[line]
      func has(_ words: String...) -> Bool { words.contains { strstr(code, $0) != nil } }
      if has("@Option", "@Flag", "@Argument") { (isDeclaring, isGroup) = (true, has("@OptionGroup")) }
      if isDeclaring {
        if has("var "), let found = code.firstMatch(of: /var (\w+)(?:: (?:\w+\.)*(\w+))?/) {
          holder.options.append((String(found.1), isGroup ? found.2.map(String.init) : nil))
          isDeclaring = false
        }
      } else if has("struct ", "func validate(", "func review(") {
        line = end(ofBlockAt: line, file)
      } else {
        holder.words.formUnion(words(in: code))
      }
      line += 1
    }
  }

  private static func end(ofBlockAt start: Int, _ file: SourceText) -> Int {
    var depth = 0
    return file.code[start...].firstIndex { line in
      depth += line.utf8.count { $0 == UInt8(ascii: "{") } - line.utf8.count { $0 == UInt8(ascii: "}") }
      return depth == 0
    } ?? start
  }

  /// Leaves out labels of arguments, and members of other values.
  private static func words(in code: String) -> [String] {
    code.utf8.split { isalnum(Int32($0)) == 0 && $0 != UInt8(ascii: ".") && $0 != UInt8(ascii: ":") }.flatMap { token in
      String(decoding: token, as: UTF8.self).components(separatedBy: "...").flatMap { chain -> [String] in
        let names = chain.split(separator: ".", omittingEmptySubsequences: false).drop { $0 == "self" }
        return [1, 2].map { names.prefix($0).joined(separator: ".") }
      }
    }
  }
}
