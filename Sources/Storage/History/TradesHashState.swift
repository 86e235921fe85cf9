import Primitives

/// The SHA-256 computation over the first trades, which can be saved and continued when those trades are gone.
///
/// OpenSSL does not give out the state of a digest, so this type computes it. Nothing secret or signed passes here.
/// - Source: FIPS 180-4, section 6.2.
package struct TradesHashState: Hashable, Sendable {
  private static let blockBytes = 64

  /// The number of the last fill that it has taken.
  package internal(set) var number: UInt64 = 0
  private var words: [UInt32] = [
    0x6a09_e667, 0xbb67_ae85, 0x3c6e_f372, 0xa54f_f53a, 0x510e_527f, 0x9b05_688c, 0x1f83_d9ab, 0x5be0_cd19,
  ]
  private var byteCount: UInt64 = 0
  /// The input that does not fill a block yet.
  private var pending: [UInt8] = []

  /// Before the first fill.
  init() {}

  mutating func update(_ bytes: [UInt8]) {
    byteCount &+= UInt64(bytes.count)
    pending += bytes
    let whole = pending.count - pending.count % Self.blockBytes
    for start in stride(from: 0, to: whole, by: Self.blockBytes) { compress(blockAt: start) }
    pending.removeFirst(whole)
  }

  /// The hash of the input so far.
  var value: Hash256 {
    var padded = self
    let zeros = [UInt8](repeating: 0, count: (2 * Self.blockBytes - 9 - pending.count) % Self.blockBytes)
    padded.update([0x80] + zeros + withUnsafeBytes(of: (byteCount &* 8).bigEndian) { [UInt8]($0) })
    return padded.words.map(\.bigEndian).withUnsafeBytes { Hash256(bytes: $0) }
  }

  private mutating func compress(blockAt start: Int) {
    func turn(_ word: UInt32, _ bits: UInt32) -> UInt32 { word &>> bits | word &<< (32 &- bits) }
    var (a, b, c, d, e, f, g, h) = (words[0], words[1], words[2], words[3], words[4], words[5], words[6], words[7])
    withUnsafeTemporaryAllocation(of: UInt32.self, capacity: 64) { [pending] schedule in
      for (round, constant) in Self.constants.enumerated() {
        if round < 16 {
          schedule[round] = pending.withUnsafeBytes {
            UInt32(bigEndian: $0.loadUnaligned(fromByteOffset: start + 4 * round, as: UInt32.self))
          }
        } else {
          let (early, late) = (schedule[round - 15], schedule[round - 2])
          let first: UInt32 = turn(early, 7) ^ turn(early, 18) ^ (early &>> 3)
          let second: UInt32 = turn(late, 17) ^ turn(late, 19) ^ (late &>> 10)
          schedule[round] = schedule[round - 16] &+ first &+ schedule[round - 7] &+ second
        }
        let choice: UInt32 = (e & f) ^ (~e & g)
        let majority: UInt32 = (a & b) ^ (c & (a ^ b))
        let sumOfE: UInt32 = turn(e, 6) ^ turn(e, 11) ^ turn(e, 25)
        let sumOfA: UInt32 = turn(a, 2) ^ turn(a, 13) ^ turn(a, 22)
        let step: UInt32 = h &+ sumOfE &+ choice &+ constant &+ schedule[round]
        (h, g, f, e) = (g, f, e, d &+ step)
        (d, c, b, a) = (c, b, a, step &+ sumOfA &+ majority)
      }
    }
    for (place, word) in [a, b, c, d, e, f, g, h].enumerated() { words[place] &+= word }
  }

  private static let constants: [UInt32] = [
    0x428a_2f98, 0x7137_4491, 0xb5c0_fbcf, 0xe9b5_dba5, 0x3956_c25b, 0x59f1_11f1, 0x923f_82a4, 0xab1c_5ed5,
    0xd807_aa98, 0x1283_5b01, 0x2431_85be, 0x550c_7dc3, 0x72be_5d74, 0x80de_b1fe, 0x9bdc_06a7, 0xc19b_f174,
    0xe49b_69c1, 0xefbe_4786, 0x0fc1_9dc6, 0x240c_a1cc, 0x2de9_2c6f, 0x4a74_84aa, 0x5cb0_a9dc, 0x76f9_88da,
    0x983e_5152, 0xa831_c66d, 0xb003_27c8, 0xbf59_7fc7, 0xc6e0_0bf3, 0xd5a7_9147, 0x06ca_6351, 0x1429_2967,
    0x27b7_0a85, 0x2e1b_2138, 0x4d2c_6dfc, 0x5338_0d13, 0x650a_7354, 0x766a_0abb, 0x81c2_c92e, 0x9272_2c85,
    0xa2bf_e8a1, 0xa81a_664b, 0xc24b_8b70, 0xc76c_51a3, 0xd192_e819, 0xd699_0624, 0xf40e_3585, 0x106a_a070,
    0x19a4_c116, 0x1e37_6c08, 0x2748_774c, 0x34b0_bcb5, 0x391c_0cb3, 0x4ed8_aa4a, 0x5b9c_ca4f, 0x682e_6ff3,
    0x748f_82ee, 0x78a5_636f, 0x84c8_7814, 0x8cc7_0208, 0x90be_fffa, 0xa450_6ceb, 0xbef9_a3f7, 0xc671_78f2,
  ]

  // MARK: Bytes

  /// ```
  /// number varint, bytes of input varint, 8 × word u32, the input after the last whole block
  /// ```
  package var bytes: [UInt8] {
    var writer = ByteWriter()
    writer.writeVarint(number)
    writer.writeVarint(byteCount)
    for word in words { writer.writeFixed(word) }
    writer.write(pending)
    return writer.bytes
  }

  package init(bytes: [UInt8]) throws(CodecError) {
    self = try bytes.decode { (reader) throws(CodecError) in
      var state = TradesHashState()
      state.number = try reader.readVarint("fill number", max: UInt64(Int64.max))
      state.byteCount = try reader.readVarint("hashed bytes")
      for place in state.words.indices { state.words[place] = try reader.readFixed("hash word") }
      state.pending = try reader.readBytes(Int(state.byteCount % UInt64(Self.blockBytes)), "pending bytes")
      return state
    }
  }
}
