import Foundation
import TestSupport
import Testing

/// Runs each decoder over its stored fuzzing corpus, without a fuzzer.
///
/// The checks are the same as in .ci/fuzz.
@Suite("Fuzz corpus", .takesTurns)
struct FuzzCorpusTests {
  private static let corpus = Repository.fixture("Corpus")

  /// Each line of a target's file has a name or `-`, a space, and an input in base64.
  private static func inputs(of target: String) throws -> [[UInt8]] {
    let text = try String(contentsOf: corpus.appendingPathComponent("\(target).txt"), encoding: .utf8)
    return try text.split(separator: "\n").map { line in
      let bytes = Data(base64Encoded: String(line.drop { $0 != " " }.dropFirst()))
      return [UInt8](try #require(bytes, "\(target).txt: not a name and base64: \(line)"))
    }
  }

  @Test("every decoder does what it must for every kept input", arguments: FuzzTarget.all.map(\.name))
  func keeps(name: String) throws {
    let target = try #require(FuzzTarget.all.first { $0.name == name })
    let inputs = try Self.inputs(of: name)
    var decoded = 0
    for (line, input) in zip(1..., inputs) {
      do throws(Finding) {
        if try target.check(input) { decoded += 1 }
      } catch {
        Issue.record("\(error): .ci/fuzz --check \(name) .build/fuzz/kept/\(name)/\(line)")
      }
    }
    #expect(decoded > 0 && decoded < inputs.count, "\(decoded) of \(inputs.count) inputs decode: both kinds are needed")
  }

  @Test("every decoder does what it must for the inputs that fuzzing starts from")
  func seeds() throws {
    let seeds = try Seeds(goldenFolder: Repository.fixture("Golden").path)
    for target in FuzzTarget.all {
      for (index, input) in seeds.inputs(of: target).enumerated() {
        #expect(throws: Never.self, "seed \(index) of \(target.name)") { try target.check(input) }
      }
    }
  }

  @Test("every file of inputs belongs to a decoder")
  func files() throws {
    let files = try FileManager.default.contentsOfDirectory(atPath: Self.corpus.path).filter { !$0.hasPrefix(".") }
    let expected = FuzzTarget.all.map { "\($0.name).txt" }
    #expect(files.sorted() == expected.sorted())
  }
}
