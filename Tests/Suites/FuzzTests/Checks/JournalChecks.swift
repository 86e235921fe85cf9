import Primitives

@testable import Journal

/// Fuzz checks for reading a node's journal after a crash, with arbitrary corruption.
enum JournalChecks {
  @Sendable static func commit(_ input: [UInt8]) throws(Finding) -> Bool {
    let sha = SHA256()
    var writer = JournalWriter(id: 7, segmentBytes: 4_096, pageBytes: 64)
    var garbage = JournalScan(id: writer.id, after: 0)
    input.withUnsafeBytes { garbage.read(segment: 0, $0) }
    try expect(garbage.finish().places.isEmpty, "finds a commit that nobody has written")
    let commit = try? withBytes(of: input[...]) { (raw) throws(CodecError) in
      var reader = ByteReader(raw)
      return try JournalCommit(from: &reader, sha)
    }
    guard let commit else { return false }
    let (place, frame) = writer.frame(commit)
    try expect(JournalFrame.commit(in: frame[...], at: place, id: writer.id, sha) == commit, "is read as another")
    // What an earlier round has left lies behind it.
    var scan = JournalScan(id: writer.id, after: 0)
    (frame + input).withUnsafeBytes { scan.read(segment: 0, $0) }
    try expect(scan.finish().places == [place], "is not found")
    return true
  }
}
