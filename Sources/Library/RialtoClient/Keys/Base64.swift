import CSodium

extension [UInt8] {
  package var base64: String {
    Sodium.start()
    // A zero follows the text.
    var text = [UInt8](repeating: 0, count: sodium_base64_encoded_len(count, sodium_base64_VARIANT_ORIGINAL))
    let capacity = text.count
    sodium_bin2base64(&text, capacity, self, count, sodium_base64_VARIANT_ORIGINAL)
    return String(decoding: text.dropLast(), as: UTF8.self)
  }

  /// Takes only the spelling that `base64` gives.
  package init?(base64 text: String) {
    Sodium.start()
    let digits = text.utf8.count
    var (bytes, count) = ([UInt8](repeating: 0, count: digits), 0)
    // libsodium 1.0.18 reads every byte outside ASCII as a slash.
    guard text.utf8.allSatisfy({ $0 < 0x80 }),
      sodium_base642bin(&bytes, digits, text, digits, nil, &count, nil, sodium_base64_VARIANT_ORIGINAL) == 0
    else { return nil }
    self.init(bytes[..<count])
  }
}
