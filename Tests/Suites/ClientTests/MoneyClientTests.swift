import Testing

@testable import RialtoClient
@testable import TestSupport

/// Money in the client library: its messages and its final outcomes.
@Suite(.takesTurns, .endsIfItHangs) struct MoneyClientTests {
  private static let usd = Asset("USD")!
  private static let deposit = Transfer(.deposit, Amount(units: 5), usd, account: AccountID(7), id: TransferID("d")!)
  private static let entry = Acceptance(dot: Dot("1-4")!, stamp: Stamp(9))

  private func check<Message: ByteMessage & Equatable>(_ message: Message, _ hex: String) throws {
    #expect(message.bytes.hex == hex)
    #expect(try Message(bytes: message.bytes) == message)
    #expect(throws: CodecError.self) { try Message(bytes: message.bytes.dropLast()) }
  }

  @Test func goldenBytes() throws {
    let account = AccountID(7)
    try check(MoneyQuery.listings(after: Dot("0-1")!, .final), "01000101")
    try check(MoneyQuery.funds(account, after: Self.usd, .tentative), "0207010355534400")
    try check(MoneyQuery.transfer(Self.deposit.id, owner: account), "0301640107")
    try check(MoneyQuery.transfers(account, before: 300, count: 2), "040701ac0202")
    try check(MoneyQuery.audit(after: nil), "0500")
    let balance = Balance(account: account, asset: Self.usd, free: Amount(units: 5), locked: Amount(units: 6))
    let funds = AccountFunds(account: account, stamp: Stamp(9), balances: [balance], deadline: Stamp(10))
    try check(MoneyAnswer.funds(funds), "020709" + "01070355534405000600" + "010a")
    try check(FundsUpdate(stamp: Stamp(9), balances: [balance]), "09" + "01070355534405000600" + "0000")
    try check(CatalogUpdate(listings: [], assets: [Self.usd], isTruncated: true), "00010355534401")
    var trade = AccountTrade(
      number: 300, stamp: Stamp(2), order: Dot("0-1")!, counterparty: Dot("1-4")!, side: .sell, isMaker: true,
      priceTicks: -1, quantityLots: 5)
    trade.feeRate = FeeRate(billionths: 300)!
    try check(HistoryAnswer.accountTrades([trade]), "0301ac020200010104070105ac02")
  }

  @Test func aNodeOf070ListsStateCurrenciesToo() async throws {
    let records = (1...UInt64(5)).map { number -> TransferRecord in
      let asset = number % 2 == 1 ? Self.usd : Asset("BTC")!
      let transfer = Transfer(.deposit, Amount(units: 1), asset, account: AccountID(7), id: TransferID(number))
      let entry = Dot(origin: OriginIndex(0), sequence: number)
      return TransferRecord(transfer, entry: entry, stamp: Stamp(9 - number), rejection: nil)
    }
    let node = try await StandInNode { request, link, _ in
      guard case .query(let number, .money(.externalTransfers(let search))) = request else { return false }
      if search.isStateCurrency == nil {
        let page = MoneyAnswer.externalTransfers(Array(records.dropFirst(Int(search.offset)).prefix(2)), total: 5)
        link.send(.answer(request: number, .record(page.bytes)))
      } else {
        link.refuse(number, .unsupported, "money query 16")
      }
      return true
    }
    var search = ExternalTransferSearch(account: AccountID(7), isDeposit: true)
    (search.isStateCurrency, search.offset, search.count) = (true, 1, 1)
    let page = try await reconnectingClient(node).externalTransfers(search)
    #expect(page.records == [records[2]] && page.total == 3)
  }

  @Test func aNodeOf070SendsMovementsForSumsAndAllKeysForAnAccount() async throws {
    let records = [7, 8].map { (number: UInt64) -> KeyRecord in
      let key = AccountKey(key: "k\(number)", secret: [97], account: AccountID(number), scopes: .read)
      return .key(key, comment: "", version: 1)
    }
    let node = try await StandInNode { request, link, _ in
      guard case .query(let number, let query) = request else { return false }
      switch query {
      case .money(.movements(let range)) where !range.takesSums:
        link.send(.answer(request: number, .record(MoneyAnswer.movements(MovementPage()).bytes)))
      case .keys(let bytes) where bytes.first == 6:
        link.send(.answer(request: number, .record(KeyPage(through: 2, isLast: true, records: records).bytes)))
      case .money, .keys: link.refuse(number, .unsupported, "unknown kind")
      default: return false
      }
      return true
    }
    let client = try await RialtoClient.connect(
      to: node.address, account: AccountID(7), timeoutMilliseconds: Patience.milliseconds,
      requestTimeoutMilliseconds: Patience.milliseconds)
    let point = LedgerPoint(key: .zero, entries: 0, fills: 0)
    var range = MovementRange(account: AccountID(7), after: MovementPosition(.zero), before: .zero, point: point)
    range.takesSums = true
    #expect(try await client.askAboutMovements(.movements(range)) == .movements(MovementPage()))
    #expect(try await client.keys(of: AccountID(7)).map(\.key) == ["k7"])
    await client.close()
    withExtendedLifetime(node) {}
  }

  @Test func theLongestAnswersFit() throws {
    let (name, last) = (String(repeating: "X", count: 16), Dot(origin: OriginIndex(65_535), sequence: .max))
    let (asset, most, rate) = (Asset(name)!, Amount(units: .max), FeeRate(billionths: FeeRate.billionthsMax)!)
    let step = try #require(Increment(mantissa: 999_999_999, scale: 18))
    let funding = Funding(base: asset, quote: asset, makerFee: rate, takerFee: rate, minNotional: most)
    var listing = Listing(
      dot: last, instrument: Instrument(symbol: Symbol(name)!, tick: step, lot: step, funding: funding))
    (listing.terms.priceStepTicks, listing.terms.quantityStepLots) = (Limits.priceTicksMax, Limits.quantityLotsMax)
    for bound in PriceBound.allCases { listing.terms.bands[bound] = bound.isUpper ? Multiplier.max : .one }
    var audit = AssetAudit(asset: asset)
    (audit.supply, audit.free, audit.locked, audit.needed) = (most, most, most, most)
    (audit.accounts, audit.wrongAccounts) = (.max, .max)
    let id = TransferID(String(repeating: "x", count: 36))!
    let record = TransferRecord(
      Transfer(.payment(to: AccountID(.max)), most, asset, account: AccountID(.max), id: id), entry: last,
      stamp: Stamp(.max), rejection: .invalidTransfer)
    func rows<Row>(_ row: Row, _ count: Int = MoneyAnswer.rowsMax) -> [Row] { Array(repeating: row, count: count) }
    let part = CatalogUpdate.rowsMax
    var random = RandomMessages(seed: 1)
    var order = random.accountOrder()
    (order.detail.quoteValue, order.detail.instrument) = (.min, last)
    #expect(try HistoryAnswer(bytes: HistoryAnswer.orders([order]).bytes) == .orders([order]))
    for bytes in [
      CatalogUpdate(listings: rows(listing, part), assets: rows(asset, part), isTruncated: true).bytes,
      MoneyAnswer.listings(rows(listing)).bytes,
      MoneyAnswer.audit(FundsAudit(stamp: Stamp(.max), assets: rows(audit))).bytes,
      MoneyAnswer.transfers(TransferPage(records: Array(repeating: record, count: TransferPage.countMax), next: .max))
        .bytes,
    ] {
      #expect(bytes.count <= ClientLimits.inspectionBytesMax)
    }
  }

  /// Starts an execution, with own updates off, and accepts its command.
  private func execute(in session: ClientSession) throws -> Reply<FinalOutcome> {
    let reply = Reply<FinalOutcome>()
    session.enqueue(
      [.ownUpdates(false), .execute([.transfer(Self.deposit)], caller: nil, timeoutMilliseconds: 500, reply)],
      nowMilliseconds: 0)
    session.pump()
    let run = AcceptedRun(firstRequest: 1, firstDot: Self.entry.dot, stamps: [Self.entry.stamp])
    try session.receive(.accepted([run]), nowMilliseconds: 0)
    return reply
  }

  private func session() -> ClientSession {
    ClientSession(nowMilliseconds: 0, requestTimeoutMilliseconds: 1_000) { Issue.record("told, though off: \($0)") }
  }

  @Test func onlyTheFinalOutcomeCountsAndUpdatesGoOffAgain() async throws {
    let session = session()
    let reply = try execute(in: session)
    let refused = OrderUpdate(
      entry: Self.entry.dot, state: .rejected, reason: RejectCause.insufficientFunds.rawValue,
      flags: [.correction, .final])
    for update in [OrderUpdate(entry: Self.entry.dot, state: .done), refused] {
      try session.receive(.updates([update]), nowMilliseconds: 0)
    }
    #expect(try await reply.value() == FinalOutcome(acceptance: Self.entry, rejection: .insufficientFunds))
    var expected = ByteWriter()
    let submit = SubmitRequest(firstRequest: 1, commands: [.transfer(Self.deposit)])
    for request in [Request.ownUpdates(false), .ownUpdates(true), .submit(submit), .ownUpdates(false)] {
      request.write(to: &expected)
    }
    #expect(session.output.bytes == expected.bytes)
  }

  @Test func anExecutionEndsWhenItIsVoidLateOrCutOff() async throws {
    let (void, late, lost) = (session(), session(), session())
    let replies = try [void, late, lost].map(execute)
    let sealed = OrderUpdate(
      entry: Self.entry.dot, state: .rejected, reason: RejectCause.sealed.rawValue, flags: .final)
    try void.receive(.updates([sealed]), nowMilliseconds: 0)
    try late.tick(nowMilliseconds: 500)
    lost.failAll(.closed)
    await #expect(throws: ClientError.void(Self.entry.dot)) { try await replies[0].value() }
    let error = await #expect(throws: ClientError.self) { try await replies[1].value() }
    #expect(error?.description.contains("not final after 500 ms") == true)
    await #expect(throws: ClientError.closed) { try await replies[2].value() }
  }

}
