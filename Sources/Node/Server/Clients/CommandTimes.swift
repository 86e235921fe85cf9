import NIOCore
import RialtoClient

/// The arrival times of a client's commands that are not answered yet.
struct Arrivals {
  /// Frames beyond these are not measured.
  static let framesMax = 8_192

  private var frames = CircularBuffer<(requests: Range<UInt64>, at: NIODeadline)>()

  /// - Precondition: request numbers ascend.
  mutating func add(_ requests: Range<UInt64>, at now: NIODeadline) {
    if frames.count < Self.framesMax { frames.append((requests, now)) }
  }

  /// Forgets these requests, and all before them.
  /// - Parameter record: gets when they arrived, frame by frame, and how many each frame had of them.
  mutating func answer(_ requests: Range<UInt64>, _ record: (NIODeadline, _ count: Int) -> Void) {
    while let frame = frames.first, frame.requests.lowerBound < requests.upperBound {
      let common = frame.requests.clamped(to: requests)
      if !common.isEmpty { record(frame.at, common.count) }
      // The rest of this frame is answered later.
      if frame.requests.upperBound > requests.upperBound { break }
      frames.removeFirst()
    }
  }
}

/// The latencies of the commands of this node's clients: until they are accepted, and until they are final.
struct CommandTimes {
  private(set) var accepted = DurationCounts()
  private(set) var final = DurationCounts()
  /// Ascending by timestamp. The replica bounds how many entries are tentative.
  private var tentative = CircularBuffer<(stamp: Stamp, arrived: NIODeadline, count: Int)>()

  /// - Parameter stamp: the timestamp of the last of these commands.
  mutating func accept(_ count: Int, through stamp: Stamp, arrived: NIODeadline, now: NIODeadline) {
    accepted.add(microseconds: Self.microseconds(now - arrived), times: count)
    tentative.append((stamp, arrived, count))
  }

  /// Everything up to `stamp` is final.
  mutating func finalize(through stamp: Stamp, now: NIODeadline) {
    while let run = tentative.first, run.stamp <= stamp {
      final.add(microseconds: Self.microseconds(now - run.arrived), times: run.count)
      tentative.removeFirst()
    }
  }

  private static func microseconds(_ time: TimeAmount) -> UInt64 { UInt64(clamping: time.nanoseconds / 1_000) }
}
