import COpenSSL
import CSodium
import EventLog
import Glibc
import Measuring
import Primitives

/// Measures a lower bound for each stage: the time that the machine needs to handle the same bytes without interpreting
/// them.
struct StageFloors {
  let work: StageWork

  /// Copies each into one place.
  func copy(_ pieces: [[UInt8]]) -> UInt64 {
    let buffer = UnsafeMutableRawBufferPointer.allocate(
      byteCount: max(1, pieces.map(\.count).max() ?? 1), alignment: 64)
    defer { buffer.deallocate() }
    buffer.initializeMemory(as: UInt8.self, repeating: 0)
    var sum = 0
    let start = CPUTime.now()
    for piece in pieces {
      piece.withUnsafeBytes { buffer.copyMemory(from: $0) }
      sum &+= Int(buffer[0])
    }
    let time = CPUTime.now() - start
    keep(sum)
    return time
  }

  /// Copies this many undo records, a batch's worth at a time.
  func copyRecords(_ count: Int) -> UInt64 {
    let pieces = max(1, work.batches.count)
    let piece = [UInt8](repeating: 1, count: 16 * max(1, count / pieces))
    return copy([[UInt8]](repeating: piece, count: pieces))
  }

  /// SHA-256 over all batches, one call each.
  func hash() throws -> UInt64 {
    guard let digest = EVP_MD_fetch(nil, "SHA256", nil), let context = EVP_MD_CTX_new() else {
      throw BenchError("libcrypto offers no SHA-256")
    }
    defer {
      EVP_MD_CTX_free(context)
      EVP_MD_free(digest)
    }
    let bytes = work.encoded.flatMap { $0 }
    var out = [UInt8](repeating: 0, count: 32)
    let start = CPUTime.now()
    let done =
      EVP_DigestInit_ex2(context, digest, nil) == 1 && EVP_DigestUpdate(context, bytes, bytes.count) == 1
      && EVP_DigestFinal_ex(context, &out, nil) == 1
    let time = CPUTime.now() - start
    guard done else { throw BenchError("SHA-256 could not be computed") }
    return time
  }

  private static let messageBytes = [UInt8](repeating: 3, count: 126)

  func sign() throws -> UInt64 {
    Sodium.start()
    var raw = [UInt8](repeating: 0, count: PublicKey.byteCount)
    var key = [UInt8](repeating: 0, count: crypto_sign_secretkeybytes())
    var done = crypto_sign_seed_keypair(&raw, &key, PipelineFlow.keySeed) == 0
    var out = [UInt8](repeating: 0, count: Signature.byteCount)
    let message = Self.messageBytes
    let start = CPUTime.now()
    for _ in work.batches { done = crypto_sign_detached(&out, nil, message, UInt64(message.count), key) == 0 && done }
    let time = CPUTime.now() - start
    guard done else { throw BenchError("Ed25519 could not sign") }
    return time
  }

  func verify() throws -> UInt64 {
    let message = Self.messageBytes
    let signature = work.key.sign(message).bytes
    let key = work.key.publicKey.bytes
    var done = true
    let start = CPUTime.now()
    for _ in work.batches {
      done = crypto_sign_verify_detached(signature, message, UInt64(message.count), key) == 0 && done
    }
    let time = CPUTime.now() - start
    guard done else { throw BenchError("Ed25519 could not check") }
    return time
  }

  /// Merges all timestamps, which were distributed over three lists in whole batches.
  func merge() -> UInt64 {
    var lists: [[UInt64]] = [[], [], []]
    for (number, batch) in work.batches.enumerated() {
      for index in batch.entries.indices { lists[number % 3].append(batch.entries.stamp(at: index).value) }
    }
    let count = lists.reduce(0) { $0 + $1.count }
    for index in lists.indices { lists[index].append(.max) }
    let (first, second, third) = (lists[0], lists[1], lists[2])
    var (a, b, c) = (0, 0, 0)
    var sum: UInt64 = 0
    let start = CPUTime.now()
    first.withUnsafeBufferPointer { first in
      second.withUnsafeBufferPointer { second in
        third.withUnsafeBufferPointer { third in
          for number in 0..<count {
            let least: UInt64
            if first[a] <= second[b], first[a] <= third[c] {
              least = first[a]
              a += 1
            } else if second[b] <= third[c] {
              least = second[b]
              b += 1
            } else {
              least = third[c]
              c += 1
            }
            sum = sum &* 31 &+ least ^ UInt64(number)
          }
        }
      }
    }
    let time = CPUTime.now() - start
    keep(Int(truncatingIfNeeded: sum))
    return time
  }

  /// Reads and writes one cache line per operation, at random positions in a table of `lines` cache lines.
  func touch(lines: Int) -> UInt64 {
    var slots = 1_024
    while slots < lines { slots *= 2 }
    var table = [UInt64](repeating: 1, count: slots * 8)
    var state: UInt64 = 0x9E37_79B9_7F4A_7C15
    let operations = work.entries.reduce(0) { $0 + $1.count }
    let mask = slots - 1
    let start = CPUTime.now()
    table.withUnsafeMutableBufferPointer { table in
      for _ in 0..<operations {
        state ^= state << 13
        state ^= state >> 7
        state ^= state << 17
        let slot = (Int(truncatingIfNeeded: state) & mask) * 8
        table[slot] &+= state
        table[slot + 7] &+= table[slot]
      }
    }
    let time = CPUTime.now() - start
    keep(Int(truncatingIfNeeded: table[7] &+ state))
    return time
  }

  /// A result that no compiler may do without.
  @inline(never) private func keep(_ value: Int) {
    withExtendedLifetime(value) { if value == .min { write(STDERR_FILENO, "", 0) } }
  }
}
