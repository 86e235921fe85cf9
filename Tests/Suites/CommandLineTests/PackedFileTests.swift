import Foundation
import Primitives
import TestSupport
import Testing

@testable import CommandSupport

/// Zip and gzip files, as other programs write them.
@Suite(.takesTurns) struct PackedFileTests {
  private static let content = Array(String(repeating: "0123456789", count: 300_000).utf8)

  /// - Parameter script: Python that writes the file `f`, and has `text`.
  private func make(_ script: String, in directory: TemporaryDirectory) async throws -> String {
    let start = "import gzip, sys; from zipfile import *; f = sys.argv[1]; text = b'0123456789' * 300_000\n"
    let run = try await shell(#"python3 -c "$1" "$2""#, [start + script, directory.path + "/f"])
    try #require(run.code == 0, "\(run)")
    return directory.path + "/f"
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
    ("with ZipFile(f, 'w') as z: z.writestr('[Content_Types].xml', text)", "is a spreadsheet"),
    ("with ZipFile(f, 'w') as z: z.writestr('a', text)\nopen(f, 'ab').truncate(3_000_090)", "damaged or truncated"),
    ("open(f, 'wb').write(gzip.compress(text)[:-9])", "damaged or truncated"),
  ])
  func areRefusedWithTheCause(script: String, cause: String) async throws {
    let directory = try TemporaryDirectory()
    let path = try await make(script, in: directory)
    #expect(#expect(throws: CommandError.self) { try read(path) }?.message.contains(cause) == true)
  }

  @Test(arguments: ["ZIP_STORED", "ZIP_DEFLATED"])
  func aDamagedZipNeverGivesOtherContent(method: String) async throws {
    let directory = try TemporaryDirectory()
    let path = try await make("with ZipFile(f, 'w', \(method)) as z: z.writestr('a', text[:40])", in: directory)
    let sound = try Data(contentsOf: URL(fileURLWithPath: path))
    var refusals = 0
    for place in 4..<sound.count {
      var changed = [sound.prefix(place), sound, sound]
      changed[1][place] ^= 1
      changed[2][place] = 0xff
      for bytes in changed {
        try bytes.write(to: URL(fileURLWithPath: path))
        if let content = try? read(path) { #expect(content == Array(Self.content.prefix(40))) } else { refusals += 1 }
      }
    }
    #expect(refusals > sound.count)
  }
}
