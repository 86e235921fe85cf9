import COpenSSL

extension [UInt8] {
  package var base64: String {
    // A zero follows the text.
    var encoded = [UInt8](repeating: 0, count: (count + 2) / 3 * 4 + 1)
    let length = EVP_EncodeBlock(&encoded, self, Int32(count))
    return String(decoding: encoded.prefix(Int(length)), as: UTF8.self)
  }

  /// Takes only the spelling that `base64` gives.
  package init?(base64 text: String) {
    let digits = [UInt8](text.utf8)
    guard let length = Int32(exactly: digits.count), length.isMultiple(of: 4) else { return nil }
    var bytes = [UInt8](repeating: 0, count: digits.count / 4 * 3)
    guard EVP_DecodeBlock(&bytes, digits, length) >= 0 else { return nil }
    bytes.removeLast(digits.suffix(2).count { $0 == UInt8(ascii: "=") })
    guard bytes.base64.utf8.elementsEqual(digits) else { return nil }
    self = bytes
  }
}
