import CSodium

/// libsodium must be initialised before its first use, which may be in any program that links a part of Rialto.
package enum Sodium {
  private static let isReady = sodium_init() >= 0

  /// Call this before any function of libsodium. Only the first call costs time.
  package static func start() { precondition(isReady, "libsodium could not start") }
}
