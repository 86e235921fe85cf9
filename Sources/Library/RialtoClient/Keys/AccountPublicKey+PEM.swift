import COpenSSL
import CSodium

extension AccountPublicKey {
  /// Why a text is not a usable public key, and how to fix that. It never quotes the text, which may be a secret.
  public struct Flaw: Error, Hashable, Sendable, CustomStringConvertible {
    /// Follows the name of the file or parameter.
    package let finding: String
    package let advice: String

    public var description: String { "The text \(finding). \(advice)" }
  }

  private static let creation =
    "Make a pair: openssl genpkey -algorithm ed25519 -out private.pem; openssl pkey -in private.pem -pubout"

  /// Parses a `PUBLIC KEY` or an `RSA PUBLIC KEY` in PEM format. Lines around the key are ignored.
  public init(pem text: String) throws(Flaw) {
    let blocks = try Self.blocks(in: text)
    guard !blocks.contains(where: { $0.label.hasSuffix("PRIVATE KEY") }) else {
      throw Flaw(
        finding: "has a private key, which only its owner may know",
        advice: "Give the public key: openssl pkey -in private.pem -pubout")
    }
    let keys = blocks.filter { $0.label == "PUBLIC KEY" || $0.label == "RSA PUBLIC KEY" }
    guard let block = keys.first else {
      guard blocks.contains(where: { $0.label == "CERTIFICATE" }) else {
        throw Flaw(
          finding: "has no line -----BEGIN PUBLIC KEY-----",
          advice: "Give the key in PEM, with its line breaks, not in the format of SSH or as JSON. " + Self.creation)
      }
      throw Flaw(
        finding: "has a certificate", advice: "Give its public key: openssl x509 -in certificate.pem -pubkey -noout")
    }
    guard keys.count == 1 else {
      throw Flaw(finding: "has \(keys.count) public keys", advice: "Add them one at a time.")
    }
    let headers = block.label == "PUBLIC KEY" ? [[]] : Layout.all.filter { $0.algorithm == .rsa }.map(\.header)
    guard let key = headers.compactMap({ Self(der: $0 + block.der) }).first else {
      throw Flaw(
        finding: "has a key that is neither Ed25519, nor RSA with 2,048 or 4,096 bits and the exponent 65,537",
        advice: Self.creation)
    }
    // OpenSSL takes points of small order, for which anybody can sign. This conversion refuses them.
    Sodium.start()
    var unused = key.content
    guard key.algorithm != .ed25519 || crypto_sign_ed25519_pk_to_curve25519(&unused, key.content) == 0 else {
      throw Flaw(finding: "has an Ed25519 key that belongs to no private key", advice: Self.creation)
    }
    self = key
  }

  private static func blocks(in text: String) throws(Flaw) -> [(label: String, der: [UInt8])] {
    let source = BIO_new(BIO_s_mem())
    defer {
      BIO_free(source)
      // TLS sessions on this thread would take a leftover error for their own.
      ERR_clear_error()
    }
    BIO_write(source, text, Int32(clamping: text.utf8.count))
    var blocks: [(label: String, der: [UInt8])] = []
    var label: UnsafeMutablePointer<CChar>?
    var headers: UnsafeMutablePointer<CChar>?
    var der: UnsafeMutablePointer<UInt8>?
    var count = 0
    while PEM_read_bio(source, &label, &headers, &der, &count) == 1 {
      blocks.append((String(cString: label!), Array(UnsafeBufferPointer(start: der, count: count))))
      CRYPTO_free(label, #fileID, #line)
      CRYPTO_free(headers, #fileID, #line)
      CRYPTO_clear_free(der, count, #fileID, #line)
    }
    guard ERR_GET_REASON(ERR_peek_last_error()) == PEM_R_NO_START_LINE else {
      throw Flaw(
        finding: "has a key that is incomplete or not base64",
        advice: "Copy all of it, through the line that begins with -----END, and do not indent its lines.")
    }
    return blocks
  }
}
