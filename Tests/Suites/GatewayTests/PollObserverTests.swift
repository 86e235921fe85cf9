import NIOCore
import NIOPosix
import RialtoClient
import Synchronization
import TestSupport
import Testing

@Suite(.takesTurns) struct PollObserverTests {
  /// Short tasks that follow each other, as the flushes of a large write do. The loop does not poll between them.
  private final class Chain: Sendable {
    let left = Atomic(50_000)

    func run(on loop: any EventLoop) {
      if left.subtract(1, ordering: .relaxed).newValue > 0 { loop.execute { self.run(on: loop) } }
    }
  }

  @Test func aSliceWaitsUntilTheLoopHasPolled() async throws {
    let group = MultiThreadedEventLoopGroup(numberOfThreads: 1, metricsDelegate: PollObserver())
    let (loop, chain) = (group.next(), Chain())
    let left = loop.makePromise(of: Int.self)
    for _ in 0..<3 { try await loop.scheduleTask(in: .milliseconds(5)) {}.futureResult.get() }
    loop.execute {
      chain.run(on: loop)
      loop.afterPoll(while: { true }) { left.succeed(chain.left.load(ordering: .relaxed)) }
    }
    #expect(try await left.futureResult.get() == 0)
    try await group.shutdownGracefully()
  }
}
