import COpenSSL

/// The public half of a key pair that signs HTTP and WebSocket requests: Ed25519, or RSA with 2,048 or 4,096 bits.
public struct AccountPublicKey: Hashable, Sendable {
  package enum Algorithm: String, Sendable { case ed25519, rsa }

  /// The fixed DER layout of one kind of public key.
  ///
  /// DER has one encoding for each value, so all keys of one kind differ only in their point or modulus.
  struct Layout {
    let algorithm: Algorithm
    /// The bytes before the algorithm's own encoding.
    let header: [UInt8]
    /// The bytes of that encoding before and after the point or modulus.
    let before, after: [UInt8]
    let numberByteCount: Int

    /// RSA's exponent is always 65,537: a larger one would let a customer choose the cost of a check.
    static let all = [
      Layout(.ed25519, "302a300506032b6570032100", "", 32, ""),
      Layout(.rsa, "30820122300d06092a864886f70d01010105000382010f00", "3082010a0282010100", 256, "0203010001"),
      Layout(.rsa, "30820222300d06092a864886f70d01010105000382020f00", "3082020a0282020100", 512, "0203010001"),
    ]

    private init(_ algorithm: Algorithm, _ header: String, _ before: String, _ count: Int, _ after: String) {
      (self.algorithm, self.header, numberByteCount) = (algorithm, [UInt8](hex: header) ?? [], count)
      (self.before, self.after) = ([UInt8](hex: before) ?? [], [UInt8](hex: after) ?? [])
    }

    var byteCount: Int { header.count + before.count + numberByteCount + after.count }

    func fits(_ der: [UInt8]) -> Bool {
      guard der.count == byteCount, der.starts(with: header + before), der.suffix(after.count) == after[...] else {
        return false
      }
      let start = header.count + before.count
      // A modulus has all its bits, and is odd.
      return algorithm != .rsa || der[start] >= 0x80 && der[start + numberByteCount - 1] & 1 == 1
    }
  }

  static let bytesMax = Layout.all.map(\.byteCount).max() ?? 0

  /// A SubjectPublicKeyInfo (RFC 5280).
  package let der: [UInt8]

  package init?(der: [UInt8]) {
    guard Layout.all.contains(where: { $0.fits(der) }) else { return nil }
    self.der = der
  }

  private var layout: Layout { Layout.all.first { $0.byteCount == der.count }! }

  package var algorithm: Algorithm { layout.algorithm }

  /// Ed25519's point, or the RSAPublicKey of PKCS #1.
  var content: [UInt8] { Array(der[layout.header.count...]) }

  /// RSA signs by PKCS #1 v1.5 with SHA-256. Nobody can turn a valid signature into other bytes that are valid too.
  package func isValid(_ signature: [UInt8], of message: [UInt8]) -> Bool {
    let isRSA = algorithm == .rsa
    let key = content.withUnsafeBufferPointer { bytes -> OpaquePointer? in
      var start = bytes.baseAddress
      return isRSA
        ? d2i_PublicKey(NID_rsaEncryption, nil, &start, bytes.count)
        : EVP_PKEY_new_raw_public_key(NID_ED25519, nil, start, bytes.count)
    }
    let context = EVP_MD_CTX_new()
    defer {
      EVP_MD_CTX_free(context)
      EVP_PKEY_free(key)
      // TLS sessions on this thread would take a leftover error for their own.
      ERR_clear_error()
    }
    return key != nil && context != nil && EVP_DigestVerifyInit(context, nil, isRSA ? EVP_sha256() : nil, nil, key) == 1
      && EVP_DigestVerify(context, signature, signature.count, message, message.count) == 1
  }
}
