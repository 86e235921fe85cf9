import NIOCore
import NIOHTTP1
import NIOPosix
import RialtoClient
import TestSupport
import Testing

@testable import Gateway

/// Keys, and signatures of `timestamp=1`, that were generated with the command `openssl`.
@Suite(.takesTurns) struct PublicKeyTests {
  private static let message = Array("timestamp=1".utf8)
  private static let ed25519 = pem("MCowBQYDK2VwAyEA5Mx4grNRpo7qcRxeKilLYkHHFc5KXe7gsOVDfS25IZ4=")
  private static let ed25519Signature =
    "+mJhVwFotBcyQ8a0kqyQihi5809zXQE2mE2MVlx4vMN357DOvStKci+BerfPZAJVnIgqlbUp1zWAAUDHiU9sBQ=="
  private static let rsa = """
    -----BEGIN PUBLIC KEY-----
    MIIBIjANBgkqhkiG9w0BAQEFAAOCAQ8AMIIBCgKCAQEA4i8Zo/gHFiqWKF9biohs
    Iq5Y+4UkVCluLlWQyy1N5Mxnf56T2h8BFJtOznoJ9jdoNuZhyzhHN/pjQDctbpLO
    4THI2MLxAZEfvULUGca+9i111nzb4eZomukrMXK0BLaOns4NyvNpHWU91cjWSyUw
    5hEC0BV60WkRaBZpTh9xbKEb2pROAzPjC9iOkuoVkGM5BsXTib/XUuEPz0t6s6ne
    7JxzqwWVe6nLHhQTD6E5eeZAgGeZBY+xm2o2B+vOEfuJwKqLt4Vr/0OUckYeHE1D
    QByO5Qs9ZY2zMPjmXIcNbsee05itxM59LfMB0N1+YjMW5ouhM5419T8xsaiSrRls
    kQIDAQAB
    -----END PUBLIC KEY-----
    """
  private static let rsaSignature = """
    EPfI0ebBikWR+7hkFY9oTF0MTq47jmElvQz8OHGRT4RXOrRwKvkDyZRar78SLorQbr5PmZLILAQxWh3I786TEkHN/6EEA9IM\
    KAReAoWtnB8IA2wHNDhPjNk5O1XtNIIuS0O/00uoomIHJOvP1feUpHLlH9XGcraRn7mZzztExfOifWmrs3GGE5IG353hROyH\
    9ZGXabMy9kh703CRW8JwNXj6OWIS33E37H/hr4Ecrk1niiEp1asKipnk+aAWYRjjTmxsSZWAQEjmZAsl+3DMwJwmiWFN3gSm\
    zidZLre+rvXvyj/CJbO+EfKCVhSoxS+lZ6siASzdlNr7KSVQ0oVO5w==
    """

  private static func pem(_ body: String, _ label: String = "PUBLIC KEY") -> String {
    "-----BEGIN \(label)-----\n\(body)\n-----END \(label)-----\n"
  }

  @Test(arguments: [(ed25519, ed25519Signature), (rsa, rsaSignature)])
  func onlyTheSignatureOfTheMessageIsValid(pem: String, text: String) throws {
    let key = try AccountPublicKey(pem: pem)
    let signature = try #require([UInt8](base64: text))
    #expect(key.isValid(signature, of: Self.message))
    #expect(!key.isValid(signature, of: Self.message + [48]))
    let others: [[UInt8]] = [[], [0] + signature, signature + [0], signature.dropLast(), signature.map { $0 ^ 1 }]
    for other in others { #expect(!key.isValid(other, of: Self.message)) }
  }

  /// Such a twin satisfies the curve's equation, and would pass the check for replays.
  @Test func aScalarPlusTheOrderOfTheGroupIsRefused() throws {
    var signature = try #require([UInt8](base64: Self.ed25519Signature))
    let order = try #require([UInt8](hex: "edd3f55c1a631258d69cf7a2def9de1400000000000000000000000000000010"))
    var sum = 0
    for index in order.indices {
      sum = sum / 256 + Int(signature[32 + index]) + Int(order[index])
      signature[32 + index] = UInt8(sum % 256)
    }
    #expect(try !AccountPublicKey(pem: Self.ed25519).isValid(signature, of: Self.message))
  }

  @Test func base64HasOneSpelling() {
    #expect([UInt8](base64: "QQ==") == [65])
    for text in ["QR==", "QQ", "QQ==    ", "    QQ==", "====", "Q=Q=", "-_-_", "éé", "QQ==\0"] {
      #expect([UInt8](base64: text) == nil)
    }
  }

  @Test func aKeyIsReadHoweverItWasSaved() throws {
    let key = try AccountPublicKey(pem: Self.rsa)
    let texts = ["\r\n", " \n"].map { Self.rsa.replacing("\n", with: $0) }
    let older = Self.pem(Array(key.der[24...]).base64, "RSA PUBLIC KEY")
    for text in texts + ["\u{feff}" + Self.rsa, "my key:\n\(Self.rsa)\nregards", older] {
      #expect(try AccountPublicKey(pem: text) == key)
    }
  }

  @Test func anythingElseIsNamed() {
    let cases: [(String, String)] = [
      ("", "has no line"), (Self.pem("AAAA", "PRIVATE KEY") + Self.ed25519, "a private key"),
      (Self.pem("AAAA", "CERTIFICATE"), "a certificate"), ("ssh-ed25519 AAAA me", "has no line"),
      (Self.rsa.replacing("\n", with: " "), "has no line"), (Self.ed25519 + Self.rsa.prefix(200), "incomplete"),
      (Self.ed25519 + Self.rsa, "2 public keys"), (String(Self.rsa.prefix(200)), "incomplete"),
      (Self.pem("MCowBQYDK2VuAyEAuXFZh01wNtINt9tnTHTzSpXi2vfHoehzPB/D8w8g6ws="), "neither"),
      (Self.rsa.replacing("IDAQAB", with: "IDAQAD"), "neither"),
      (Self.pem("MCowBQYDK2VwAyEAAQ" + String(repeating: "A", count: 41) + "="), "no private key"),
    ]
    for (text, words) in cases {
      let flaw = #expect(throws: AccountPublicKey.Flaw.self) { try AccountPublicKey(pem: text) }
      #expect(flaw?.finding.contains(words) == true, "\(words)")
    }
  }

  @Test func noHMACProvesAPublicKey() throws {
    let publicKey = try AccountPublicKey(pem: Self.ed25519)
    let key = AccountKey(key: "k", publicKey: publicKey, account: AccountID(7), scopes: .read)
    for secret in [[], publicKey.der] {
      let code = HMAC(secret: secret).code(of: [Self.message[...]])
      #expect(throws: APIError.signature) { try KeyRing([key]).check(code, of: [Self.message[...]], by: key) }
    }
  }

  @Test func anAccountDoesNotWaitForAllSignaturesOfAnother() async throws {
    let (key, loop) = (try AccountPublicKey(pem: Self.ed25519), MultiThreadedEventLoopGroup.singleton.next())
    let order = try await loop.submit { () -> [UInt64] in
      let verifier = SignatureVerifier(on: loop)
      var order: [UInt64] = []
      for account in [UInt64](repeating: 1, count: 300) + [2] {
        let parameters = Parameters([("signature", Self.ed25519Signature)])
        verifier.verify(parameters, [], by: key, of: AccountID(account)) { order.append(account) }
      }
      verifier.stop()
      return order
    }.get()
    #expect(order.count == 301 && order.last == 1)
  }

  @Test func removingAKeyForOrdersRevokesItsAccount() {
    let key = AccountKey(key: "k", secret: [1], account: AccountID(7), scopes: .orders)
    var ring = KeyRing([key])
    #expect(ring.accounts(revokedBy: KeyRing([])) == [key.account])
    let (kept, removed) = (ring.apply(["k": key]), ring.apply(["k": nil]))
    #expect(kept.isEmpty && removed.tradedAccounts == [key.account] && ring.isEmpty)
  }

  @Test func keysNeverCrossTheNetworkInTheClear() {
    func passes(_ headers: HTTPHeaders, hasTLS: Bool = false, isLocal: Bool = true) -> Bool {
      HTTPRequest(HTTPRequestHead(version: .http1_1, method: .GET, uri: "/", headers: headers))
        .isConfidential(hasTLS: hasTLS, isLocal: isLocal)
    }
    #expect(passes([:]) && passes([:], hasTLS: true, isLocal: false))
    #expect(passes(["X-Forwarded-For": "192.0.2.1", "X-Forwarded-Proto": "https"]))
    #expect(passes(["Forwarded": "for=192.0.2.1; Proto=\"https\""]))
    #expect(!passes(["X-Forwarded-Proto": "https"], isLocal: false))
    #expect(!passes(["X-Forwarded-For": "192.0.2.1"]))
    #expect(!passes(["Forwarded": "for=192.0.2.1;proto=http"], hasTLS: true))
  }
}
