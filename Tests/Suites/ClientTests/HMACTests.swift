import COpenSSL
import Primitives
import TestSupport
import Testing
import Wire

@Suite(.takesTurns) struct HMACTests {
  @Test func codesEqualThoseOfOpenSSLForKeysOfEveryLength() {
    var random = SeededGenerator(seed: 1)
    for length in 1...200 {
      let secret = (0..<length).map { _ in UInt8(random.below(256)) }
      let payload = (0..<random.below(300)).map { _ in UInt8(random.below(256)) }
      var expected = [UInt8](repeating: 0, count: Hash256.byteCount)
      let size = expected.count
      EVP_Q_mac(nil, "HMAC", nil, "SHA256", nil, secret, length, payload, payload.count, &expected, size, nil)
      let cut = Int(random.below(UInt64(payload.count + 1)))
      #expect(Wire.HMAC(secret: secret).code(of: [payload[..<cut], payload[cut...]]).bytes == expected, "\(length)")
    }
  }
}
