import Primitives
import RialtoClient

@testable import Provisioning
@testable import Server

/// Fuzz checks for the credentials that a peer or client presents, and that a member issues.
enum AccessChecks {
  @Sendable static func any(_ input: [UInt8]) throws(Finding) -> Bool {
    guard let which = input.first else { return false }
    let bytes = Array(input.dropFirst())
    if which == 250 {
      return try survives(bytes, { try? Candidate(bytes: $0) }, \.bytes)
    }
    switch which % 5 {
    case 0: return try survives(bytes, { try? ClientEvidence(bytes: $0) }, \.bytes)
    case 1: return try survives(bytes, { try? JoinProof(bytes: $0) }, \.bytes)
    case 2: return try survives(bytes, { try? Introduction(bytes: $0) }, \.bytes)
    case 3: return try survives(bytes, { try? MemberRequest(bytes: $0) }, \.bytes)
    default:
      return try survives(bytes, { Invitation(line: String(decoding: $0, as: UTF8.self))?.line }, { Array($0.utf8) })
    }
  }

  private static func survives<Value: Equatable>(
    _ bytes: [UInt8], _ decode: ([UInt8]) -> Value?, _ encode: (Value) -> [UInt8]
  ) throws(Finding) -> Bool {
    guard let value = decode(bytes) else { return false }
    try expect(decode(encode(value)) == value, "\(value) does not survive its encoding")
    return true
  }
}
