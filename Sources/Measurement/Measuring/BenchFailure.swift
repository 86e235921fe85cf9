import Glibc

/// The system under test misbehaved. That counts as a result, and the benchmark exits with 1.
package struct BenchFailure: Error, Hashable, CustomStringConvertible {
  package let description: String
  package init(_ description: String) { self.description = description }
}

/// Something could not be read, started or measured, and the benchmark exits with 2.
package struct BenchError: Error, Hashable, CustomStringConvertible {
  package let description: String
  package init(_ description: String) { self.description = description }

  /// Appends the text of `errno`.
  package static func system(_ what: String) -> BenchError {
    BenchError("\(what): \(String(cString: strerror(errno)))")
  }
}
