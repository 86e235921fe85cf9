extension AccountKey {
  /// A key alone is enough for a listen key, so nobody must be able to guess it.
  static let randomByteCount = 12

  /// Nil if the key was not made from a label.
  package var label: String? {
    let end = key.suffix(2 * Self.randomByteCount + 1)
    return end.first == "-" && end.dropFirst().allSatisfy(\.isHexDigit) ? String(key.dropLast(end.count)) : nil
  }

  /// The first digits of the SHA-256 of `key`. The secret has no part in it.
  var fingerprint: String { SHA256().hash(Array(key.utf8)).prefix(KeyName.fingerprintDigits) }

  /// How admin entries and log messages name it.
  package var name: KeyName { KeyName(label: label ?? "", fingerprint: fingerprint) }
}
