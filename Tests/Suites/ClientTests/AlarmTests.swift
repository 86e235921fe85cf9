import NIOCore
import NIOPosix
import RialtoClient
import TestSupport
import Testing

@Suite(.takesTurns) struct AlarmTests {
  /// The names that have rung 50 ms after `prepare`.
  private func rung(
    _ prepare: @escaping @Sendable (Alarm, any EventLoop, @escaping (String) -> Void) -> Void
  ) async throws -> [String] {
    let loop = MultiThreadedEventLoopGroup.singleton.next()
    return try await loop.flatSubmit {
      var names: [String] = []
      prepare(Alarm(on: loop), loop) { names.append($0) }
      return loop.assumeIsolated().scheduleTask(in: .milliseconds(50)) { names }.futureResult
    }.get()
  }

  @Test func onlyTheLastSettingRings() async throws {
    let names = try await rung { alarm, _, ring in
      alarm.set(for: .now()) { ring("first") }
      alarm.set(for: .now() + .milliseconds(1)) { ring("second") }
    }
    #expect(names == ["second"])
  }

  @Test func aSettingThatIsDueAlreadyDoesNotRingItsSuccessorEarly() async throws {
    let names = try await rung { alarm, loop, ring in
      // The loop takes both off its queue before it runs the first.
      loop.assumeIsolated().scheduleTask(deadline: .now() - .milliseconds(2)) {
        alarm.set(for: .now() + .hours(1)) { ring("later") }
        loop.assumeIsolated().scheduleTask(in: .milliseconds(40)) { alarm.cancel() }
        ring("replaced")
      }
      alarm.set(for: .now() - .milliseconds(1)) { ring("due") }
    }
    #expect(names == ["replaced"])
  }

  @Test func aLoopThatShutsDownLetsGoOfTheBody() async throws {
    let group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
    let loop = group.next()
    let alarm = Alarm(on: loop)
    try await loop.submit { alarm.set(for: .now() + .hours(1)) {} }.get()
    try await group.shutdownGracefully()
    #expect(alarm.deadline == nil)
  }
}
