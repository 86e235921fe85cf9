import Foundation

/// The error of a failed system call on a file. Its description is the system's.
package struct FileError: Error, Equatable, CustomStringConvertible {
  package let code: Int32

  package static var last: FileError { FileError(code: errno) }

  package var description: String { String(cString: strerror(code)) }
}
