import Glibc
import RialtoClient

/// The trade up to which a trader has shown its fills. A file in the node's directory keeps it across restarts.
///
/// The file is never synced, and a failed write is ignored: at worst, the next start shows a fill again.
final class FillMark {
  struct Position: Equatable {
    var number: UInt64
    var stamp: Stamp

    /// A cluster that was set back gives old numbers to new trades, but never old timestamps.
    func covers(_ trade: AccountTrade) -> Bool { trade.number <= number && trade.stamp <= stamp }
  }

  static let fileName = "shown-fills"
  /// Two numbers, padded with spaces, so that each write replaces the whole text.
  private static let fileBytes = 42

  /// Kept open, so that nothing is written into another directory of the same name.
  private let descriptor: Int32
  /// Nil before the trader's first start.
  private(set) var position: Position?

  init(in directory: String) {
    descriptor = open(directory + "/" + Self.fileName, O_RDWR | O_CREAT | O_CLOEXEC, 0o600)
    var bytes = [UInt8](repeating: 0, count: Self.fileBytes)
    guard pread(descriptor, &bytes, Self.fileBytes, 0) == Self.fileBytes else { return }
    let numbers = String(decoding: bytes, as: UTF8.self).split(whereSeparator: \.isWhitespace).compactMap { UInt64($0) }
    if numbers.count == 2 { position = Position(number: numbers[0], stamp: Stamp(numbers[1])) }
  }

  deinit { if descriptor >= 0 { close(descriptor) } }

  func move(to position: Position) {
    self.position = position
    let text = "\(position.number) \(position.stamp.value)"
    let line = text + String(repeating: " ", count: Self.fileBytes - 1 - text.count) + "\n"
    _ = pwrite(descriptor, line, Self.fileBytes, 0)
  }
}
