/// Settings for when writers are dropped and members are removed. Safety does not depend on any of them.
public struct WriterConfiguration: Equatable, Sendable {
  /// The least time for which a writer has held finality up when it is dropped.
  public var dropAfterMicroseconds: UInt64 = 50_000
  /// A member that is silent for this long is removed.
  public var removeAfterMicroseconds: UInt64 = 3_600_000_000
  /// Unless fewer would remain; nil for the number of founders, and at least three.
  public var membersMin: Int?
  /// How long a dropped member keeps up before it writes again. A tenth of it after a start.
  public var probationMicroseconds: UInt64 = 1_000_000

  public init() {}
}
