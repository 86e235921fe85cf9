import Foundation

/// The checkout that the tests were built from.
public enum Repository {
  public static func url(_ path: String) -> URL {
    URL(fileURLWithPath: #filePath + "/../../../../" + path).standardized
  }

  public static func text(of path: String) throws -> String { try String(contentsOf: url(path), encoding: .utf8) }

  public static func fixture(_ path: String) -> URL { url("Tests/Fixtures/" + path) }
}
