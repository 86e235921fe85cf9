import CommandSupport
import Foundation
import Measuring
import RialtoClient

/// A digest of a node's export of all transfers, and of the statements of some accounts.
struct TransferHistory: Sendable {
  let rows: Int
  let exportHash: String
  let movements: Int
  let statementsHash: String
}

extension TransferHistory {
  /// - Throws: `BenchFailure` if the node refuses either.
  init(at node: Address, accounts: [AccountID]) async throws {
    do {
      let (rows, exportHash) = try await Self.export(at: node)
      let (movements, statementsHash) = try await Self.statements(of: accounts, at: node)
      self.init(rows: rows, exportHash: exportHash, movements: movements, statementsHash: statementsHash)
    } catch let error where error is CommandError || error is ClientError {
      try Task.checkCancellation()
      throw BenchFailure("the history at \(node) is not whole: \(error)")
    }
  }

  private static func export(at node: Address) async throws -> (rows: Int, hash: String) {
    let arguments = ["export", "transfers", "--format", "csv", "--no-header", "--to", "\(node)"]
    return try await BenchChild("rialto export", executable: Program.rialto.path(), arguments).waiting { child in
      let hasher = SHA256()
      var rows = 0
      while case let data = child.nextBytes(), !data.isEmpty {
        data.withUnsafeBytes { (bytes: UnsafeRawBufferPointer) in
          hasher.update(bytes)
          rows += lineEnds(in: bytes)
        }
      }
      try child.finish()
      return (rows, hasher.finish().description)
    }
  }

  /// Uses `memchr`, because not every build optimises this module.
  private static func lineEnds(in bytes: UnsafeRawBufferPointer) -> Int {
    guard let start = bytes.baseAddress else { return 0 }
    var (count, offset) = (0, 0)
    while let found = memchr(start + offset, 0x0A, bytes.count - offset) {
      (count, offset) = (count + 1, UnsafeRawPointer(found) - start + 1)
    }
    return count
  }

  private static func statements(of accounts: [AccountID], at node: Address) async throws -> (Int, hash: String) {
    let client = try await NodeConnector.connect(to: node, account: accounts[0])
    defer { Task { await client.close() } }
    var (count, text) = (0, "")
    for account in accounts {
      let statement = try await client.statement(of: account)
      text += "\(account) \(statement.opening) \(statement.closing) \(statement.isVerified)\n"
      for try await movement in statement {
        text += "\(movement)\n"
        count += 1
      }
    }
    return (count, SHA256().hash(Array(text.utf8)).description)
  }
}
