import Testing

/// Plain `swift test` builds without optimisation. The engine and the simulator are then tens of times slower.
public var isDebugBuild: Bool {
  #if DEBUG
    true
  #else
    false
  #endif
}

extension Trait where Self == ConditionTrait {
  /// Skips a test that would take minutes in a debug build, or whose nodes could not keep up there.
  public static var needsOptimisedCode: Self { .disabled(if: isDebugBuild, "needs optimised code: run Scripts/test") }
}

extension ClosedRange where Bound: FixedWidthInteger {
  /// These seeds, or in a debug build only the first `count` of them.
  public func inDebugOnly(_ count: Bound) -> Self {
    isDebugBuild ? lowerBound...Swift.min(upperBound, lowerBound + count - 1) : self
  }
}

extension Array {
  /// These seeds or cases, or in a debug build only the first `count` of them.
  public func inDebugOnly(_ count: Int) -> Self { isDebugBuild ? Array(prefix(count)) : self }
}
