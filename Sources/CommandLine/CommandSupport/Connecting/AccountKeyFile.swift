import Glibc
import Provisioning
import RialtoClient
import Storage

/// Reads and edits a file of account keys, with which clients connect and sign requests. Each line has a key, its
/// secret, an account, scopes and limits.
///
/// ```
/// # key        secret            account  scopes
/// market-bot   9f2c41d07b5e88a3  7        read trade  orders=100 open=1000 sockets=4
/// signer       ed25519 MCowBQ…   7        read orders
/// ```
package enum AccountKeyFile {
  private static let form =
    "Each line has a key, its secret, an account, `read`, `orders`, `trade` or `admin`, and limits such as orders=100."
  private static let limitMax = LimitChange.valueMax

  /// - Throws: if the file cannot be read, if other users can read it, or if a line is wrong.
  package static func load(_ path: String) throws -> [AccountKey] { try parse(read(path), path: path) }

  static func read(_ path: String) throws -> String {
    try SecretFile.requirePrivate(path, holding: "the keys")
    return try Files.readText(path)
  }

  static func parse(_ text: String, path: String) throws -> [AccountKey] {
    var keys: [AccountKey] = []
    var lines: [String: Int] = [:]
    for (index, line) in text.split(separator: "\n", omittingEmptySubsequences: false).enumerated() {
      let words = line.split(whereSeparator: \.isWhitespace).prefix { !$0.hasPrefix("#") }
      if words.isEmpty { continue }
      // Messages repeat nothing of the line: whatever is out of place in it may be a secret.
      func flaw(_ text: String) -> CommandError { CommandError("\(path), line \(index + 1): \(text)", advice: form) }
      guard words.count >= 4 else { throw flaw("\(words.count) words, but at least 4 are needed") }
      let name = String(words[0])
      guard name.utf8.count <= AccountKey.nameBytesMax else {
        throw flaw("the key has more than \(AccountKey.nameBytesMax) characters")
      }
      guard name.utf8.allSatisfy({ (33...126).contains($0) }) else {
        throw flaw("the key has characters that are invalid in an HTTP header")
      }
      if let first = lines.updateValue(index + 1, forKey: name) { throw flaw("the same key as on line \(first)") }
      var key = try key(from: words.prefix(4).map(String.init), flaw)
      for word in words.dropFirst(key.hasSecret ? 3 : 4).joined(separator: ",").lowercased().split(separator: ",") {
        let parts = word.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
        if let scope = AccountKey.Scopes(words: word) {
          key.scopes = key.scopes.union(scope).canonical
        } else if parts.count == 2, let limit = AccountLimits.words.first(where: { $0.word == parts[0] }) {
          guard let value = Int(parts[1]), (1...limitMax).contains(value) else {
            throw flaw("\(limit.word)= needs a number from 1 to \(limitMax.grouped)")
          }
          key.limits[keyPath: limit.path] = value
        } else {
          throw flaw("something after the account is neither a scope nor a limit")
        }
      }
      guard !key.scopes.isEmpty else { throw flaw("the key has no scope") }
      keys.append(key)
    }
    return keys
  }

  /// Reads the first four words of a line, up to the account.
  private static func key(from words: [String], _ flaw: (String) -> CommandError) throws -> AccountKey {
    func publicKey(_ word: String) -> AccountPublicKey? {
      // Every DER sequence begins so in base64.
      word.hasPrefix("M") ? [UInt8](base64: word).flatMap(AccountPublicKey.init(der:)) : nil
    }
    if let account = UInt64(words[2]) {
      if let key = publicKey(words[1]) { throw flaw("a public key is no secret; put `\(key.algorithm)` before it") }
      // Different secrets would become the same one.
      guard !words[1].unicodeScalars.contains("\u{fffd}") else {
        throw flaw("the secret is not valid UTF-8; save the file as UTF-8")
      }
      return AccountKey(key: words[0], secret: Array(words[1].utf8), account: AccountID(account), scopes: [])
    }
    guard let algorithm = AccountPublicKey.Algorithm(rawValue: words[1].lowercased()) else {
      throw flaw("the third word is not an account number")
    }
    guard let key = publicKey(words[2]), key.algorithm == algorithm else {
      throw flaw("the third word is not a public key of that kind; `rialto account add --public-key` writes one")
    }
    guard let account = UInt64(words[3]) else { throw flaw("the word after the public key is not an account number") }
    return AccountKey(key: words[0], publicKey: key, account: AccountID(account), scopes: [])
  }

  package static func line(_ key: AccountKey) -> String {
    let proof = key.publicKey.map { "\($0.algorithm) \($0.der.base64)" } ?? String(decoding: key.secret, as: UTF8.self)
    return ([key.key, proof, "\(key.account)"] + key.scopes.words + key.limits.words).joined(separator: " ")
  }

  /// Adds keys of different accounts. Each gets those limits of its account that it does not name itself.
  /// - Returns: the keys as they are in the file.
  package static func add(
    _ new: [AccountKey], comment: String?, to lines: inout [String], _ keys: [AccountKey]
  ) -> [AccountKey] {
    let (limits, notes) = (AccountLimits.of(keys), lines.filter { $0.hasPrefix("# limits ") })
    return new.map { key in
      var key = key
      key.limits = key.limits.completed(by: limits[key.account])
      let start = limitsNote(of: key.account)
      for note in notes where note.hasPrefix(start) {
        let noted = try? parse("key secret 0 read " + note.dropFirst(start.count), path: "")
        key.limits = key.limits.completed(by: noted?.first?.limits)
        lines.removeAll { $0 == note }
      }
      lines.append(line(key) + (comment.map { "  # " + $0 } ?? ""))
      return key
    }
  }

  /// Removes a key. Limits that only it names pass to the account's other keys, or wait in a comment for its next one.
  package static func remove(_ key: AccountKey, from lines: inout [String], _ keys: [AccountKey]) {
    func name(in line: String) -> String? { line.split(whereSeparator: \.isWhitespace).first.map(String.init) }
    lines.removeAll { name(in: $0) == key.key }
    let others = keys.filter { $0.account == key.account && $0.key != key.key }
    let remaining = AccountLimits.of(others)[key.account] ?? AccountLimits()
    let orphans = remaining.completed(by: key.limits).words.filter { !remaining.words.contains($0) }
    if orphans.isEmpty { return }
    let text = orphans.joined(separator: " ")
    if others.isEmpty { lines.append(limitsNote(of: key.account) + text) }
    for (index, line) in lines.enumerated() where others.contains(where: { $0.key == name(in: line) }) {
      let last = line.split(whereSeparator: \.isWhitespace).prefix { !$0.hasPrefix("#") }.last
      lines[index].insert(contentsOf: " " + text, at: last?.endIndex ?? line.endIndex)
    }
  }

  private static func limitsNote(of account: AccountID) -> String {
    "# limits for the next key of account \(account): "
  }

  /// Changes the file's lines, and creates it if there is none. Readers see either the old or the new file.
  package static func edit(_ path: String, _ change: (inout [String], _ keys: [AccountKey]) throws -> Void) throws {
    let lock = try FileLock.acquire(path + ".lock", secondsMax: 10)
    defer { lock.release() }
    _ = try SecretFile.create(path, "# key, secret, account, scopes, limits: see `rialto account --help`\n")
    let keys = try load(path)
    var lines = try Files.readText(path).split(separator: "\n", omittingEmptySubsequences: false).map(String.init)
    while lines.last == "" { lines.removeLast() }
    try change(&lines, keys)
    var before = stat()
    guard stat(path, &before) == 0 else { throw Files.failure("cannot read \(path)") }
    try OutputFile.write(Array(lines.map { $0 + "\n" }.joined().utf8), to: path)
    // Root may change the file of a service.
    guard (before.st_uid, before.st_gid) == (geteuid(), getegid()) || chown(path, before.st_uid, before.st_gid) == 0
    else {
      throw Files.failure("cannot restore the owner of \(path)")
    }
  }
}

extension AccountLimits {
  fileprivate static var words: [(word: String, path: WritableKeyPath<Self, Int?>)] {
    [("orders", \.ordersPerSecond), ("open", \.openOrders), ("sockets", \.sockets)]
  }

  package var words: [String] { Self.words.compactMap { word, path in self[keyPath: path].map { "\(word)=\($0)" } } }
}
