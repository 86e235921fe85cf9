import Glibc

/// The system under test did not do what it must. That is a result, and the benchmark exits with 1.
package struct BenchFailure: Error, Hashable, CustomStringConvertible {
  package let description: String
  package init(_ description: String) { self.description = description }
}

/// The load could not be sent or measured, and the benchmark exits with 2.
struct LoadError: Error, Hashable, CustomStringConvertible {
  let description: String
  init(_ description: String) { self.description = description }

  /// Appends the text of `errno`.
  static func system(_ what: String) -> LoadError { LoadError("\(what): \(String(cString: strerror(errno)))") }
}
