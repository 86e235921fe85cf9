extension AccountKey {
  /// The first digits of the SHA-256 of `key`. The secret has no part in it.
  package var fingerprint: String { SHA256().hash(Array(key.utf8)).prefix(KeyName.fingerprintDigits) }

  /// How admin entries and log messages name it.
  package var name: KeyName { KeyName(label: label ?? "", fingerprint: fingerprint) }
}
