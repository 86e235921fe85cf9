import Foundation
import Primitives
import TestSupport
import Testing

@testable import CommandSupport

/// Zip and gzip files, as other programs write them.
@Suite(.takesTurns) struct PackedFileTests {
  private static let content = Array(String(repeating: "0123456789", count: 300_000).utf8)

  /// - Parameter script: Python that writes the file `f`, and has `text`.
  private func make(_ script: String, in directory: TemporaryDirectory, name: String = "f") async throws -> String {
    let start = "import gzip, sys; from zipfile import *; f = sys.argv[1]; text = b'0123456789' * 300_000\n"
    let run = try await shell(#"python3 -c "$1" "$2""#, [start + script, directory.path + "/" + name])
    try #require(run.code == 0, "\(run)")
    return directory.path + "/" + name
  }

  private func read(_ path: String, bytesMax: Int = 1 << 30) throws -> [UInt8] {
    var all: [UInt8] = []
    try LargeFile(path).read(bytesMax: bytesMax) { all += $0 }
    return all
  }

  @Test(arguments: [
    "open(f, 'wb').write(text)",
    "open(f, 'wb').write(gzip.compress(text[:5]) + gzip.compress(text[5:], 0) + bytes(100))",
    "with ZipFile(f, 'w') as z: z.writestr('a.csv', text)",
    "with ZipFile(f, 'w', ZIP_DEFLATED) as z: z.writestr('d/', ''); z.writestr('d/a', text); "
      + "z.writestr('__MACOSX/a', 'x')",
    "import zipfile; zipfile.ZIP64_LIMIT = 9\nwith ZipFile(f, 'w', ZIP_DEFLATED) as z: z.writestr('a', text)",
    "import zipfile; zipfile.ZIP64_LIMIT = 9\nwith ZipFile(f, 'w') as z: z.writestr('d/', ''); z.writestr('a', text)",
    "with ZipFile(f, 'w') as z: z.writestr('a.txt', 'a report'); z.writestr('a.csv', text)",
  ])
  func areReadWholeUpToALimit(script: String) async throws {
    let directory = try TemporaryDirectory()
    let path = try await make(script, in: directory)
    #expect(try read(path) == Self.content)
    let error = #expect(throws: CommandError.self) { try read(path, bytesMax: 2 << 20) }
    #expect(error?.message.contains("more than 2 MiB") == true)
  }

  @Test(arguments: [
    ("with ZipFile(f, 'w') as z: z.writestr('a', text); z.writestr('b', text)", "not of exactly one file"),
    ("ZipFile(f, 'w').close()", "not of exactly one file"),
    ("with ZipFile(f, 'w') as z: z.writestr('[Content_Types].xml', ''); z.writestr('xl/a.xml', text)", "sheet as CSV"),
    ("with ZipFile(f, 'w') as z: z.writestr('a', text)\nopen(f, 'ab').truncate(3_000_090)", "damaged or truncated"),
  ])
  func areRefusedWithTheCause(script: String, cause: String) async throws {
    let directory = try TemporaryDirectory()
    let path = try await make(script, in: directory, name: "f.zip")
    let error = try #require(#expect(throws: CommandError.self) { try read(path) })
    #expect("\(error.message) \(error.advice ?? "")".contains(cause))
  }

  /// zlib returns what it has unpacked so far, and reports the loss apart from that.
  @Test(arguments: ["packed[:-1]", "packed[:-9]", "packed[:-8] + bytes(8)", "packed + packed[:99]"])
  func aDamagedGzipFileIsRefused(bytes: String) async throws {
    let directory = try TemporaryDirectory()
    let path = try await make("packed = gzip.compress(text); open(f, 'wb').write(\(bytes))", in: directory)
    #expect(#expect(throws: CommandError.self) { try read(path) }?.message.contains("damaged or truncated") == true)
  }

  @Test func aRecordingThatIsNoTextIsRefusedWithAdvice() async throws {
    let directory = try TemporaryDirectory()
    let path = try await make(#"open(f, 'wb').write(b'ARROW1\0\0' + bytes(range(256)))"#, in: directory)
    let run = try await shell(#""$0" demo --port 0 --market "A-USD=$1""#, [path])
    #expect(run.code == 2 && run.errors.contains("convert a file of another format, such as Feather"), "\(run)")
  }

  @Test func aPackedFlowFileReplaysLikeThePlainOne() async throws {
    let directory = try TemporaryDirectory()
    let script = #"""
      set -e; cd "$1"; "$0" flow random --count 2000 --seed 1 --out f.csv >/dev/null
      python3 -m zipfile -c f.zip f.csv; gzip -k f.csv
      "$0" replay f.csv --trades plain
      for file in f.zip f.csv.gz; do
        "$0" replay "$file" --trades named; "$0" replay - --trades redirected <"$file"
        cmp plain named; cmp plain redirected; rm named redirected
      done
      cat f.csv.gz | "$0" replay - --trades piped; cmp plain piped
      test "$(wc -l <plain)" -gt 1
      """#
    let run = try await shell(script, [directory.path])
    #expect(run.code == 0, "\(run)")
  }

  @Test(arguments: ["ZIP_STORED", "ZIP_DEFLATED"])
  func aDamagedZipNeverGivesOtherContent(method: String) async throws {
    let directory = try TemporaryDirectory()
    let script = "with ZipFile(f, 'w', \(method)) as z: z.writestr('a', text[:40])"
    let path = try await make(script, in: directory, name: "f.zip")
    let sound = try Data(contentsOf: URL(fileURLWithPath: path))
    var refusals = 0
    for index in sound.indices {
      var changed = [sound.prefix(index), sound, sound]
      changed[1][index] ^= 1
      changed[2][index] = 0xff
      for bytes in changed {
        try bytes.write(to: URL(fileURLWithPath: path))
        if let content = try? read(path) { #expect(content == Array(Self.content.prefix(40))) } else { refusals += 1 }
      }
    }
    #expect(refusals > sound.count)
  }
}
