import Foundation
import TestSupport

/// Lists the stored fields of the engine from its sources, since reflection cannot look into a noncopyable value.
enum StateCensus {
  /// Fields that hold further fields, and the type of those.
  private static let containers = [
    "MatchingEngine": """
    books:BookTable ladder:PriceLadder stops:PriceLadder orders:OrderStore accounts:AccountIndex ids:ClientIDIndex
    lists:NameLists ownLimits:OwnListLimits expiries:ExpiryQueue bounds:Bounds budget:StepBudget ledger:Ledger
    transfers:TransferLog deadlines:Deadlines adoption:Adoption accountTable:AccountTable controls:AccountControls
    extremes:Extremes pendingEntries:PendingEntry incidents:IncidentRecord retention:TransferRetention
    """,
    "BookTable": "books:Book", "IncidentRecord": "incident:Incident", "TransferLog": "blocks:TransferLog.Block",
    "Book": "instrument:Instrument money:BookMoney terms:TradingTerms trails:Trail turns:Turns",
    "Instrument": "funding:Funding", "BookMoney": "tenders:Tender fees:FillFees", "TradingTerms": "bands:PriceBands",
    "PriceLadder": "pages:LevelPages rows:PriceLadder.Row", "LevelPages": "levels:Level headers:LevelPage",
    "PriceLadder.Row": "buy:PriceLadder.SideRow sell:PriceLadder.SideRow",
    "OrderStore": "slots:OrderSlot terms:OrderTerms",
    "AccountIndex": "groups:AccountIndex.Group", "ClientIDIndex": "records:ClientIDRecord limit:ClientIDLimit",
    "NameLists": "records:ListRecord ends:NameLists.Ends", "ExpiryQueue": "items:ExpiryQueue.Item",
    "Ledger": "slots:BalanceSlot assets:AssetSlot", "Deadlines": "slots:Deadline",
    "AccountTable": "terms:AccountTerms used:AccountTable.Used", "AccountControls": "rows:AccountControls.Row",
    "Extremes": "groups:Extremes.Group bands:TrailBands",
  ]

  /// Links, indexes, sizes and free lists. They lead to the state, and differ between sound nodes. The self-check
  /// covers most of them. Damage to the others shows in the first checkpoint whose outcomes it changes.
  private static let structure = [
    "MatchingEngine": "index", "BookTable": "count byDot mask recentDot", "Trail": "oldest newest movedTicks",
    "PriceLadder": "cells bits far windows", "PriceLadder.Row": "base reach cells farPages farHits spareWindow filling",
    "PriceLadder.SideRow": "top best words", "LevelPages": "marks free used idle idleStart idleSince",
    "Level": "ends", "LevelPage": "row marked", "OrderStore": "free used",
    "OrderSlot": "level previous next clientRecord terms", "OrderTerms": "expiryIndex secondRecord",
    "AccountIndex": "links table mixer", "AccountIndex.Group": "first orders link",
    "ClientIDIndex": "table ring first total dotNames mixer owners counted ownerRing",
    "ClientIDRecord": "isInWindow references head nextName", "NameLists": "chains followers mixer owners",
    "NameLists.Ends": "oldest newest", "ListRecord": "isListed chain chainBack previous next older newer",
    "ExpiryQueue.Item": "slot terms", "Ledger": "end table seed places", "TransferLog": "firstBlock end table newest",
    "TransferLog.Block": "places",
    "Deadlines": "queue byAccount", "AccountTable": "users", "AccountControls": "count table",
    "Extremes.Group": "size references parent older newer",
  ]

  /// Kept hashes and checksums. No outcome depends on them, and a wrong hash shows in a digest or a checkpoint.
  private static let hashes = [
    "MatchingEngine": "hasher", "Book": "tries hash isDirty listingChecksum", "Trail": "checksum trie",
    "LevelPages": "blocks dirty", "LevelPage": "parity", "Level": "checksum", "PriceLadder.SideRow": "bestKeyCopy",
    "OrderSlot": "block", "OrderTerms": "parity", "ClientIDIndex": "unchangedBelow", "ClientIDRecord": "parity",
    "NameLists": "isDirty hasBlocks changed", "NameLists.Ends": "checksum", "ListRecord": "mix parity",
    "Ledger": "dirty checksum", "BalanceSlot": "mix isDirty parity", "AssetSlot": "trie",
    "TransferLog": "hashedBlocks last",
    "TransferLog.Block": "link",
    "Extremes": "leaves", "Extremes.Group": "weight term",
  ]

  /// What serves one entry, a rollback, a snapshot in progress or a reader.
  private static let passing = [
    "MatchingEngine": """
    undoLog lastKey settledSecond settledRecords triggered seam passedByAddress vanishedLevels awaited progress lookedAt
    foreignWork formerTurns formerListings formerLimits formerTerms formerPending undecidedLegs dueExitLots
    triggerKeys refreshed ownersWork formerRetentions latch
    """,
    "LevelPages": "changed changeMarks latch", "ClientIDIndex": "pinnedFrom", "NameLists": "formerNexts withheld",
    "Instrument": "requestHigh requestLow",
    "ListRecord": "formerPlace", "Ledger": "formerTotals scan latch", "BalanceSlot": "formerPlace",
  ]

  /// Every `Type.field` below the engine that is in none of the tables above.
  static func stateFields() throws -> Set<String> {
    let declared = try declaredFields()
    var (types, found) = (["MatchingEngine"], Set<String>())
    while let type = types.popLast() {
      func words(_ table: [String: String]) -> [Substring] { table[type]?.split(whereSeparator: \.isWhitespace) ?? [] }
      let inner = words(containers).map { $0.split(separator: ":") }
      types += inner.map { String($0[1]) }
      let listed = inner.map { $0[0] } + [structure, hashes, passing].flatMap(words)
      // A listed field that is gone counts too.
      found.formUnion(declared[type, default: []].symmetricDifference(listed).map { "\(type).\($0)" })
    }
    return found
  }

  private static func declaredFields() throws -> [String: Set<Substring>] {
    let folder = Repository.url("Sources/Core/OrderBook")
    var fields: [String: Set<Substring>] = [:]
    for path in try FileManager.default.subpathsOfDirectory(atPath: folder.path) where path.hasSuffix(".swift") {
      var types: [Substring] = []
      for line in try String(contentsOf: folder.appendingPathComponent(path), encoding: .utf8).split(separator: "\n") {
        let (depth, words) = (line.prefix { $0 == " " }.count / 2, line.split { " :<".contains($0) })
        guard depth <= types.count, words.first?.hasPrefix("//") == false, !words.contains("static") else { continue }
        types.removeLast(types.count - depth)
        if let index = words.firstIndex(of: "struct") { types.append(words[index + 1]) }
        // A computed property has a brace before any equals sign.
        guard let index = words.firstIndex(where: { $0 == "var" || $0 == "let" }),
          line.first(where: "={".contains) != "{"
        else { continue }
        fields[types.joined(separator: "."), default: []].insert(words[index + 1])
      }
    }
    return fields
  }
}
