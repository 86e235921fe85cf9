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

  /// Parses a `PUBLIC KEY` or an `RSA PUBLIC KEY` in PEM format. White space and text around the key are ignored.
  public init(pem text: String) throws(Flaw) {
    // Keys that were copied from JSON or an environment file have escaped line ends.
    let dense = text.replacing("\\r", with: "").replacing("\\n", with: "").filter { !$0.isWhitespace }
    if let flaw = Self.otherContent(dense) { throw flaw }
    let parts = dense.split(separator: "-----", omittingEmptySubsequences: false)
    let starts = parts.indices.filter { parts[$0] == "BEGINPUBLICKEY" || parts[$0] == "BEGINRSAPUBLICKEY" }
    guard let start = starts.first else {
      throw Flaw(finding: "has no line -----BEGIN PUBLIC KEY-----", advice: Self.creation)
    }
    guard starts.count == 1 else {
      throw Flaw(finding: "has \(starts.count) public keys", advice: "Add them one at a time.")
    }
    guard start + 2 < parts.count, parts[start + 2].hasPrefix("END"),
      let der = [UInt8](base64: String(parts[start + 1]))
    else {
      throw Flaw(
        finding: "has a public key that is incomplete or not base64",
        advice: "Copy all of it, through the line that begins with -----END.")
    }
    let headers = parts[start] == "BEGINPUBLICKEY" ? [[]] : Layout.all.filter { $0.algorithm == .rsa }.map(\.header)
    guard let key = headers.compactMap({ Self(der: $0 + der) }).first else {
      throw Flaw(
        finding: "has a key that is neither Ed25519, nor RSA with 2,048 or 4,096 bits and the exponent 65,537",
        advice: Self.creation)
    }
    // OpenSSL takes points of small order, for which anybody can sign. This conversion refuses them.
    var unused = key.content
    guard key.algorithm != .ed25519 || crypto_sign_ed25519_pk_to_curve25519(&unused, key.content) == 0 else {
      throw Flaw(finding: "has an Ed25519 key that belongs to no private key", advice: Self.creation)
    }
    self = key
  }

  /// Recognises the files that people mistake for a public key.
  private static func otherContent(_ dense: String) -> Flaw? {
    if ["BEGINOPENSSH", "BEGINSSH2", "ssh-ed25519", "ssh-rsa", "ecdsa-sha2-"].contains(where: { dense.contains($0) }) {
      return Flaw(finding: "has a key in the format of SSH", advice: creation)
    }
    if dense.contains("PRIVATEKEY-") {
      return Flaw(
        finding: "has a private key, which only its owner may know",
        advice: "Give the public key: openssl pkey -in private.pem -pubout")
    }
    guard dense.contains("-BEGINCERTIFICATE"), !dense.contains("PUBLICKEY-") else { return nil }
    return Flaw(
      finding: "has a certificate", advice: "Give its public key: openssl x509 -in certificate.pem -pubkey -noout")
  }
}
