import Foundation

/// A directory for one test. It is removed when the last reference to this object is released.
public final class TemporaryDirectory: Sendable {
  /// Holds all of them and is removed when the process exits, since nothing releases those that are static.
  private static let parent: String = {
    let path = NSTemporaryDirectory() + "rialto-tests-\(getpid())"
    try? FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true)
    atexit { try? FileManager.default.removeItem(atPath: TemporaryDirectory.parent) }
    return path
  }()

  public let path: String

  /// - Parameter name: begins the name of the directory.
  public init(_ name: String = "test") throws {
    path = "\(Self.parent)/\(name)-\(UUID().uuidString)"
    try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true)
  }

  public init(copyOf directory: String) throws {
    path = "\(Self.parent)/copy-\(UUID().uuidString)"
    try FileManager.default.copyItem(atPath: directory, toPath: path)
  }

  deinit { try? FileManager.default.removeItem(atPath: path) }
}
