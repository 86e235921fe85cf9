import Foundation
import Membership
import Primitives

/// The file `founding`: the member list that an empty node has signed, as a signed `Candidate` in hexadecimal.
///
/// It is valid only while its token equals the one in the file `token`. So a node withdraws its signature with a single
/// write.
struct FoundingFile {
  let directory: String
  let key: Ed25519

  private var path: String { directory + "/founding" }

  /// A node that has signed keeps the name in its list.
  func load(name: String, expected: Int) throws(StartError) -> Candidate {
    let token = try TokenFile.loadOrCreate(directory)
    let unsigned = Candidate(.init(publicKey: key.publicKey, name: name, token: token), expected: expected)
    guard FileManager.default.fileExists(atPath: path) else { return unsigned }
    guard let data = try TextFile.read(path), let bytes = [UInt8](hex: TextFile.trimmed(data)),
      let stored = Candidate(signed: bytes, key), stored.member.publicKey == key.publicKey
    else {
      throw StartError("\(path) is damaged, or belongs to another key; empty the data directory and start again")
    }
    return stored.member.token == token ? Candidate(stored.member, expected: expected, list: stored.list) : unsigned
  }

  func save(_ candidate: Candidate) throws(StartError) {
    guard candidate.list != nil else { return try TokenFile.replace(directory, with: candidate.member.token) }
    try SecretFile.replace(path, candidate.signed(by: key).hex + "\n")
  }

  func remove() { try? FileManager.default.removeItem(atPath: path) }
}
