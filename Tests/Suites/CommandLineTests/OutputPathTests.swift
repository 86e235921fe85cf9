import Foundation
import TestSupport
import Testing

@Suite("Outputs never overwrite inputs or the files of a node", .takesTurns)
struct OutputPathTests {
  private static let setUp = """
    cd "$1" && printf 'op,id,side,price,qty\\nL,1,B,5,1\\n' > f.csv && ln -s f.csv soft.csv && ln f.csv hard.csv &&
    mkdir -p n1/journal && echo kept | tee n1/node.sqlite n1/key n1/journal/1 > n1/genesis.json &&
    ln -s n1 node && ln -s n1/key secret || exit 9
    """
  private static let member =
    "n1=" + "58"
    + String(repeating: "6", count: 62) + ":0000000000000001"

  @Test(arguments: [
    ("replay f.csv --trades f.csv", "the input"), ("replay f.csv --book ./soft.csv", "the input"),
    ("replay soft.csv --events hard.csv", "the input"), ("replay - --stops f.csv < f.csv", "the input, stdin"),
    ("replay f.csv --trades - >> f.csv", "the input"), ("flow f.csv --out soft.csv", "the input"),
    ("replay f.csv --trades n1/a.csv --book node/a.csv", "the same file"),
    ("replay f.csv --trades node/node.sqlite", "a node's file"),
    ("replay n1 --book n1/node.sqlite-wal", "a node's file"),
    ("flow random --out secret", "a node's file"), ("flow random --out n1/journal/1", "a node's file"),
    ("flow random --out n1/genesis.json", "a node's file"),
    ("genesis --member \(member) --out n1/key", "a node's file"),
  ])
  func refused(line: String, reason: String) async throws {
    let directory = try TemporaryDirectory()
    let run = try await shell(
      Self.setUp
        + "\n\"$0\" \(line); code=$?; cat f.csv n1/node.sqlite n1/key n1/journal/1 n1/genesis.json; exit $code",
      [directory.path])
    #expect(run.code == 2 && run.errors.contains(reason), "\(run)")
    #expect(run.output == "op,id,side,price,qty\nL,1,B,5,1\nkept\nkept\nkept\nkept\n")
  }

  @Test func otherFilesAreWritten() async throws {
    let directory = try TemporaryDirectory()
    let run = try await shell(
      Self.setUp + """

        "$0" replay f.csv --trades /dev/null --book n1/book.csv --events key &&
        "$0" genesis --member \(Self.member) --out n1/genesis.json && cat n1/book.csv
        """, [directory.path])
    #expect(run.code == 0 && run.output.hasSuffix("B,5,1,1\n"), "\(run)")
  }
}
