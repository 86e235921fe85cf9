import ArgumentParser
import CommandSupport
import Glibc
import Provisioning
import Storage

/// A transient failure that has stopped a node: a restart may fix it.
struct PassingFailure: Error, CustomStringConvertible { let description: String }

/// Chooses the exit code that shows a service manager whether restarting a node can help.
enum ServiceExit {
  static let flag = "--service"
  /// `EX_CONFIG` of sysexits(3). The unit's `RestartPreventExitStatus` names it.
  static let needsOperator = ExitCode(78)

  /// Whether the same start would fail in the same way until somebody acts. An unknown error is worth a restart.
  static func isLasting(_ error: any Error) -> Bool {
    // Any file may be the one that finds the disk full.
    let text = "\(error)"
    if [ENOSPC, EDQUOT].contains(where: { text.contains(String(cString: strerror($0))) }) { return false }
    switch error {
    case is CommandError: return true
    case let error as StartError: return !error.isOfAddress
    case let error as StoreError: return isLasting(inStore: error)
    default: return false
    }
  }

  private static func isLasting(inStore error: StoreError) -> Bool {
    switch error {
    case .inUse, .locked, .full, .io, .stopped, .closed, .unfinished, .damagedBatch: false
    default: true
    }
  }
}
