import Flow
import TestSupport
import Testing

@testable import CommandSupport
@testable import Resources
@testable import TraderCommands
@testable import Workloads

@Suite("Files that do not fit into memory", .takesTurns)
struct LargeFileTests {
  @Test(arguments: [
    ("truncate -s 3G f; \"$0\" replay f", "f has 3.2 GB and does not fit into memory: ulimit -v leaves "),
    ("\"$0\" flow - --out /dev/null < /dev/zero", "stdin has more than "),
    (
      "head -c 50M /dev/zero | gzip -1 > a; cat a a a a a a a a a a a a > f; \"$0\" cluster run --flow f",
      "f has more than "
    ),
    ("umask 77; truncate -s 40M k; \"$0\" account list --keys k", "more than 32 MiB"),
    ("\"$0\" log . --genesis /dev/zero", "more than 1 MiB"),
  ])
  func areRefusedWithTheCause(script: String, cause: String) async throws {
    let directory = try TemporaryDirectory()
    let run = try await shell("cd \"$1\"; ulimit -v 900000; " + script, [directory.path])
    #expect(run.code == 2 && run.errors.contains(cause), "\(run)")
  }

  @Test func rowsAreCountedBeforeTheyAreRead() throws {
    let file = Array(("op,id,side,price,qty" + String(repeating: "\r\n\r\nC,1,,,", count: 100)).utf8)
    let needed = 100 * MemoryLayout<FlowOperation>.stride
    #expect(try FlowFile.read(file, memoryBytesMax: needed).operations.count == 100)
    let error = #expect(throws: FlowFileError.self) { try FlowFile.read(file, memoryBytesMax: needed - 1) }
    #expect(error?.problem == .tooLarge(bytes: needed))
  }

  @Test func aReplayStopsBeforeItsBookOutgrowsMemory() throws {
    func replay(_ kind: FlowOperation.Kind, bytes: Int) throws {
      let operations = ContiguousArray(
        (1...12_000).map { FlowOperation(kind, id: UInt64($0), priceTicks: Int64($0), quantityLots: 1, line: $0 + 1) })
      let room = AvailableMemory(bytes: bytes, limit: "the test")
      var replay = Replay()
      try replay.run(operations, checkMemory: ReplayMemory(operations, file: "f", reusesIDs: false, room: room).check)
    }
    try replay(.immediateOrCancel, bytes: 10_000_000)
    let book = #expect(throws: CommandError.self) { try replay(.limit, bytes: 10_000_000) }
    #expect(book?.message.contains("the book of f grows until line 4,098 and") == true)
    let ids = #expect(throws: CommandError.self) { try replay(.immediateOrCancel, bytes: 1_000_000) }
    #expect(ids?.message.hasPrefix("f needs 2.1 MB for its orders and does not fit into memory: the test") == true)
  }

  @Test func cgroupsOfBothVersionsAreReadUpToTheRoot() {
    let files = [
      "/sys/fs/cgroup/a/memory.max": "1000\n", "/sys/fs/cgroup/a/memory.current": "700\n",
      "/sys/fs/cgroup/a/memory.stat": "anon 200\ninactive_file 300\nactive_file 100\n",
      "/sys/fs/cgroup/a/b/memory.max": "max\n",
      "/sys/fs/cgroup/memory/memory.limit_in_bytes": "500\n", "/sys/fs/cgroup/memory/memory.usage_in_bytes": "200\n",
      "/sys/fs/cgroup/memory/memory.stat": "inactive_file 1\ntotal_inactive_file 50\n",
    ]
    func rooms(_ membership: String) -> [Int] {
      AvailableMemory.rooms(in: ControlGroup(membership: membership) { files[$0] ?? "" }).map(\.bytes)
    }
    #expect(rooms("0::/a/b\n") == [700])
    #expect(rooms("5:cpu:/a\n4:memory:/docker/1\n0::/\n") == [350])
  }
}
