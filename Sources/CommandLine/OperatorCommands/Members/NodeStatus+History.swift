import CommandSupport
import Inspect
import RialtoClient

extension NodeStatus {
  var missingTransfersRemark: String? {
    guard let count = history.missingTransfers, count > 0 else { return nil }
    return "the history of \(identity.name) lacks \(count.counted("forgotten transfer")); it fetches them from any "
      + "member that has them"
  }

  /// Since when the node has history; nil if it has all.
  var historyRemark: String? {
    guard let since = history.historySinceMilliseconds, since > 0 else { return nil }
    let time = EntryText.time(seconds: since / 1_000 + 1)
    if let gap = history.historyGapMilliseconds {
      let start = EntryText.time(seconds: gap / 1_000)
      return "\(identity.name) lacks the history from \(start) to \(time), and fetches it "
        + "from any member that has it; its older rows are in its file, and only `rialto export` reads them"
    }
    let cause =
      history.wantsHistory == true ? "; it fetches older history from any member that has some" : " (--keep)"
    return "the history of \(identity.name) begins at \(time)\(cause)"
  }
}
