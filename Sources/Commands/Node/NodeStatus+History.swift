import Foundation
import RialtoClient

extension NodeStatus {
  /// Since when the node has history; nil if it has all.
  var historyRemark: String? {
    guard let since = history.historySinceMilliseconds, since > 0 else { return nil }
    let time = Date.ISO8601FormatStyle().format(Date(timeIntervalSince1970: Double(since / 1_000 + 1)))
    let cause =
      history.wantsHistory == true ? "; it fetches older history from any member that has some" : " (--keep)"
    return "the history of \(identity.name) begins at \(time)\(cause)"
  }
}
