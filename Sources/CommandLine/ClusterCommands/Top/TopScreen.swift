import CommandSupport
import Reports
import RialtoClient

/// The layout of one frame of `rialto top`.
struct TopScreen {
  private static let verdictRowsMax = 9
  private static let historyRowsMax = 6
  private static let remarkRowsMax = 5
  /// Below this the trades are left out.
  private static let tradesColumnsMin = 76

  let cluster: ClusterReport
  let market: TopMarket.Picture?
  /// Cluster-wide rates per second; nil until there are two readings.
  var rates: (orders: Int, fills: Int)?
  /// Shown in the last row; nil if nobody can press one.
  var keys: String?

  /// At most `rows` lines, none of them wider than `columns`.
  func lines(columns: Int, rows: Int) -> [StyledText] {
    let top = [[title(columns)], verdict(columns), [StyledText("")], members, remarks(columns)].flatMap(\.self)
    let footer = keys.map { [StyledText($0, .dim)] } ?? []
    let free = max(0, rows - top.count - footer.count)
    let history = history(rows: min(Self.historyRowsMax, free / 3))
    var body = top + marketLines(columns: columns, rows: free - history.count) + history
    body = Array(body.prefix(max(1, rows - footer.count)))
    if keys != nil { body += repeatElement("", count: max(0, rows - footer.count - body.count)) }
    return (body + footer).prefix(rows).map { $0.cut(to: columns) }
  }

  // MARK: Cluster

  private func title(_ columns: Int) -> StyledText {
    var parts = ["rialto top"]
    if let home = cluster.home, let view = cluster.view {
      parts.append("view \(view)")
      if let writers = cluster.writers { parts.append("\(writers.writers.count)/\(writers.members.count) write") }
      parts.append(home.restingOrders.counted("resting order"))
    }
    if let rates { parts += ["\(rates.orders.short) orders/s", "\(rates.fills.short) fills/s"] }
    let text = " " + parts.joined(separator: "   ")
    return StyledText(text + String(repeating: " ", count: max(0, columns - text.count)), .inverse)
  }

  private func verdict(_ columns: Int) -> [StyledText] {
    let verdict = cluster.verdict
    let summary =
      verdict.tone == .bad ? StyledText(" \(verdict.summary) ", .alarm) : Self.text(verdict.summary, verdict.tone)
    var details = Self.wrapped([String](verdict.lines.dropFirst()), columns)
    if details.count > Self.verdictRowsMax {
      details[(Self.verdictRowsMax - 1)...] = ["`rialto status` shows the rest"]
    }
    return [summary] + details.map { StyledText($0) }
  }

  private static func text(_ words: String, _ tone: ClusterVerdict.Tone) -> StyledText {
    StyledText(words, tone == .good ? .green : tone == .warn ? .yellow : .red)
  }

  private var members: [StyledText] {
    let headings = ["node", "book", "role", "state", "view", "entries", "tentative", "lag ms"].map {
      StyledText($0, .dim)
    }
    let rows = cluster.nodes.map { node -> [StyledText] in
      let book = node.bookHash.map { StyledText("██", .of(hash: $0)) + " \($0.prefix(8))" } ?? ""
      let figures = node.reading.map { reading in
        let status = reading.status
        return [status.view.grouped, status.entries.grouped, status.tentative.grouped, status.lagMilliseconds.grouped]
      }
      let role: StyledText = node.isWriter ? "writer" : node.isMember ? "member" : ""
      return [StyledText(node.name, .bold), book, role, Self.text(node.condition.words, node.condition.tone)]
        + (figures ?? ["", "", "", ""]).map { StyledText($0) }
    }
    return StyledText.table([headings] + rows, [.left, .left, .left, .left, .right, .right, .right, .right])
  }

  private func remarks(_ columns: Int) -> [StyledText] {
    Self.wrapped(cluster.remarks, columns).prefix(Self.remarkRowsMax).map { StyledText($0, .yellow) }
  }

  /// The advice comes last, so a long line must not be cut.
  private static func wrapped(_ texts: [String], _ columns: Int) -> [String] {
    texts.flatMap { text in
      var lines: [String] = []
      for word in text.split(separator: " ", omittingEmptySubsequences: false) {
        if let last = lines.last, last.count + word.count < columns {
          lines[lines.count - 1] += " " + word
        } else {
          lines.append((lines.isEmpty ? "" : "  ") + word)
        }
      }
      return lines
    }
  }

  /// Findings and changes of members, newest first, below a heading.
  private func history(rows: Int) -> [StyledText] {
    let events = cluster.home?.events ?? []
    var all = events.compactMap { event in
      Self.words(event, among: events).map { (at: event.at / 1_000, text: StyledText($0)) }
    }
    all += (cluster.home?.writerChanges ?? []).map {
      ($0.at / 1_000, StyledText("\($0.member) \($0.writes ? "writes again" : "stopped writing"), in view \($0.view)"))
    }
    all += cluster.findings.map { node, finding in
      (finding.changedAt, StyledText("\(node): \(finding.text)", finding.isOpen ? .red : .yellow))
    }
    guard !all.isEmpty, rows > 2 else { return [] }
    let newest = all.sorted { $0.at < $1.at }.suffix(rows - 2).reversed()
    return ["", StyledText("events", .dim)]
      + newest.map { StyledText(ClusterVerdict.time($0.at) + "  ", .dim) + $0.text }
  }

  /// Nil for an event that the next event describes better.
  private static func words(_ event: NodeEvent, among events: [NodeEvent]) -> String? {
    let member = event.member ?? "a member"
    let isReplaced = [NodeEvent.Kind.removed, .added].allSatisfy { kind in
      events.contains { $0.kind == kind && $0.view == event.view && $0.member != nil && $0.member == event.member }
    }
    return switch event.kind {
    case .suspected: "\(member) does not answer"
    case .heardAgain: "\(member) answers again"
    case .added where isReplaced: "\(member) is back as a new origin, in view \(event.view)"
    case .removed where isReplaced: nil
    case .added: "\(member) joined, in view \(event.view)"
    case .removed: "\(member) is out of the cluster, in view \(event.view)"
    case .sealed: "the other nodes continued without \(member)"
    case .gaveUp, .wedged, .entered, .joined: nil
    }
  }

  // MARK: Market

  private func marketLines(columns: Int, rows: Int) -> [StyledText] {
    guard rows >= 5 else { return [] }
    guard let market else {
      guard let address = cluster.nodes.first(where: { $0.state == .up })?.address else { return [] }
      return ["", StyledText("no market to show; start one: rialto flow random --to \(address)", .dim)]
    }
    let place = market.place.count > 1 ? "  \(market.place.number) of \(market.place.count)" : ""
    let heading = StyledText(market.instrument.symbol.description, .bold) + StyledText(place, .dim)
    let trades = columns < Self.tradesColumnsMin ? [] : Self.trades(market, rows: rows - 2)
    let width = columns - (trades.first.map { $0.columns + 3 } ?? 0)
    let ladder = Self.ladder(market, columns: width, rows: rows - 2)
    return ["", heading]
      + (0..<max(ladder.count, trades.count)).map { row in
        (row < ladder.count ? ladder[row] : "").cut(to: width).padded(to: width + 3)
          + (row < trades.count ? trades[row] : "")
      }
  }

  /// The best prices meet in the middle, which stays in its row.
  private static func ladder(_ market: TopMarket.Picture, columns: Int, rows: Int) -> [StyledText] {
    let depth = (rows - 1) / 2
    let (asks, bids) = (market.sides.asks.prefix(depth), market.sides.bids.prefix(depth))
    let levels: [(level: MarketLevel, name: String, style: StyledText.Style)?] =
      repeatElement(nil, count: depth - asks.count) + asks.reversed().map { ($0, "ask", .red) }
      + bids.map { ($0, "bid", .green) }
    let cells = levels.map { row -> [StyledText] in
      guard let (level, name, style) = row else { return ["", "", ""] }
      return [
        StyledText(name, style), StyledText(market.instrument.tick.decimal(level.priceTicks), style),
        StyledText(market.instrument.lot.decimal(level.quantityLots)),
      ]
    }
    let lines = StyledText.table(
      [["", "price", "quantity"].map { StyledText($0, .dim) }] + cells, [.left, .right, .right])
    let most = max(1, levels.compactMap { $0?.level.quantityLots }.max() ?? 1)
    let room = UInt128(max(0, columns - lines[0].columns - 1))
    return [lines[0]]
      + zip(lines.dropFirst(), levels).map { line, row in
        guard let row else { return line }
        let length = Int((row.level.quantityLots * room + most - 1) / most)
        return line + " " + StyledText(String(repeating: "▇", count: length), row.style)
      }
  }

  private static func trades(_ market: TopMarket.Picture, rows: Int) -> [StyledText] {
    let cells = market.trades.prefix(rows - 1).map { trade -> [StyledText] in
      let style: StyledText.Style = trade.takerSide == .buy ? .green : .red
      return [
        StyledText(ClusterVerdict.time(trade.stamp.milliseconds), .dim), StyledText(trade.takerSide.word, style),
        StyledText(market.instrument.tick.decimal(trade.priceTicks), style),
        StyledText(market.instrument.lot.decimal(trade.quantityLots)),
      ]
    }
    let headings = ["trades", "", "price", "quantity"].map { StyledText($0, .dim) }
    return StyledText.table([headings] + cells, [.left, .left, .right, .right])
  }
}
