import EventLog
import Formats

extension Checkpoint {
  /// A checkpoint's number is the end of its second, so people read it as a time.
  package static func name(_ number: UInt64) -> String { "checkpoint of \(UTCTime.text(seconds: number))" }
}

extension SnapshotInfo {
  /// A snapshot has the number of its checkpoint.
  package static func name(_ number: UInt64) -> String { "snapshot of \(UTCTime.text(seconds: number))" }

  var name: String { Self.name(number) }
}
