import Foundation
import FoundationNetworking
import Membership
import Primitives
import TestSupport
import Testing
import Wire

@testable import Provisioning
@testable import RialtoClient
@testable import Server

/// Account keys that are changed at one member, and reach the other members and the gateways.
@Suite(.takesTurns, .endsIfItHangs) struct SharedKeyTests {
  private static let add = KeyRequest.add(label: "bot", AccountID(1), [.read, .trade], comment: "", [])

  /// Asks again while the members are still finding each other.
  private func change(_ request: KeyRequest, at name: String, _ cluster: TestCluster) async throws -> KeyOutcome {
    let client = try await cluster.administrator(name)
    return try await eventually("\(name) takes a change of keys") {
      do {
        return try KeyOutcome(bytes: try await client.record(.keys(request.bytes)))
      } catch ClientError.requestRefused(let refusal) where refusal.cause == .notReady {
        return nil
      }
    }
  }

  private func refusal(of request: KeyRequest, by client: RialtoClient) async -> RefusalCause? {
    do { _ = try await client.record(.keys(request.bytes)) } catch {
      if case .requestRefused(let refusal) = error { return refusal.cause }
    }
    return nil
  }

  /// Nil if the key is admitted.
  private func refusal(of key: AccountKey, at name: String, _ cluster: TestCluster) async throws -> Refusal? {
    do {
      await (try cluster.connect(name, with: Credential(key))).close()
      return nil
    } catch ClientError.refused(let refusal) {
      return refusal
    }
  }

  @Test func copiesOfARequestAddOneKeyAndLearnNoOtherSecret() async throws {
    try await withSecureCluster(2) { cluster in
      for name in cluster.names { _ = try await change(Self.add, at: name, cluster) }
      let (first, second) = try await (cluster.administrator("n1"), cluster.administrator("n2"))
      let request = KeyRequest.add(label: "once", AccountID(2), .read, comment: "", [], seed: SHA256().hash([1]))
      async let one = try? await first.changeKeys(request).key
      async let other = try? await second.changeKeys(request).key
      let keys = await [one, other].compactMap { $0 }
      try #require(keys.count == 1)
      for name in cluster.names {
        try await eventually("\(name) admits the key") { try await refusal(of: keys[0], at: name, cluster) == nil }
      }
      _ = try await first.removeKey(keys[0].key)
      await #expect(throws: ClientError.requestRefused(.repeatedKey)) { try await second.changeKeys(request) }
    }
  }

  @Test func aKeyIsAddedAndRemovedOnceAndAMemberThatWasDownLearnsIt() async throws {
    try await withSecureCluster(3) { cluster in
      let key = try #require(try await change(Self.add, at: "n1", cluster).key)
      for name in cluster.names {
        try await eventually("\(name) admits the key") { try await refusal(of: key, at: name, cluster) == nil }
      }
      let client = try await cluster.connect("n1", with: Credential(key))
      #expect(await refusal(of: .changes(after: 0, waits: false), by: client) == .wrongAccount)
      #expect(await refusal(of: Self.add, by: client) == .wrongAccount)
      let path = cluster.directory("n3") + "/" + SharedKeyFile.name
      try await eventually("n3 has stored the key") { FileManager.default.fileExists(atPath: path) }
      #expect(try FileManager.default.attributesOfItem(atPath: path)[.posixPermissions] as? Int == 0o600)

      try await cluster.stop("n3")
      try await cluster.waitForWriters(["n1", "n2"])
      let removal = try await change(.remove(key: key.key), at: "n2", cluster)
      #expect(removal.isStoredByMajority)
      #expect(removal.members.filter { $0.progress != .stored } == [.init(name: "n3", progress: .notConnected)])
      await #expect(throws: ClientError.self) { try await client.ping() }

      for name in ["n1", "n2"] { try await cluster.stop(name) }
      try await cluster.startSecure("n3", peers: [])
      #expect(try await refusal(of: key, at: "n3", cluster) == Denial.staleKeys.refusal)
      try await cluster.startSecure("n1", peers: ["n3"])
      try await eventually("n3 knows of the removal") {
        let refusal = try #require(try await refusal(of: key, at: "n3", cluster))
        return refusal == Denial.wrongKey.refusal
      }
      #expect(!cluster.log.contains(key.key) && !cluster.log.contains(String(decoding: key.secret, as: UTF8.self)))
    }
  }

  @Test(arguments: [false, true]) func aMemberThatHasLostItsKeysDoesNotCount(isDamaged: Bool) async throws {
    try await withSecureCluster(3) { cluster in
      func file(_ name: String) -> URL { URL(fileURLWithPath: cluster.directory(name) + "/" + SharedKeyFile.name) }
      func records(_ name: String) -> [KeyRecord]? {
        (try? Data(contentsOf: file(name))).flatMap { KeyLog.decode(Array($0)) }
      }
      let key = try #require(try await change(Self.add, at: "n1", cluster).key)
      try await eventually("n3 has stored the key") { records("n3")?.count == 1 }
      try await cluster.stop("n3")
      try await cluster.waitForWriters(["n1", "n2"])
      #expect(try await change(.remove(key: key.key), at: "n1", cluster).isStoredByMajority)
      for name in ["n1", "n2"] { try await cluster.stop(name) }
      if isDamaged { try Data().write(to: file("n2")) } else { try FileManager.default.removeItem(at: file("n2")) }

      try await cluster.startSecure("n3", peers: [])
      try await cluster.startSecure("n2", peers: ["n3"])
      let admin = try await cluster.administrator("n3")
      try await eventually("n2 and n3 write") { try await admin.status().writers.sorted() == ["n2", "n3"] }
      for name in ["n2", "n3"] { #expect(try await refusal(of: key, at: name, cluster) == Denial.staleKeys.refusal) }
      #expect(records("n2") == nil)

      try await cluster.startSecure("n1", peers: ["n2", "n3"])
      try await eventually("n3 knows of the removal") {
        try #require(try await refusal(of: key, at: "n3", cluster)) == Denial.wrongKey.refusal
      }
      if !isDamaged { try await eventually("n2 has a file again") { records("n2") == [.removal(key: key.key)] } }
    }
  }

  private func plant(_ records: [KeyRecord], at name: String, _ cluster: TestCluster) throws {
    try SecretFile.replace(cluster.directory(name) + "/" + SharedKeyFile.name, bytes: records.olderKeyFile)
  }

  @Test func aRemovedKeyMakesRoom() async throws {
    try await withCluster(1) { cluster in
      try plant((0..<SharedKeys.keysMax).map { .test("k\($0)") }, at: "n1", cluster)
      try await cluster.start("n1", isDemo: false, configure: { $0.isSecure = true })
      try await cluster.waitForMembers(["n1"])
      let admin = try await cluster.administrator()
      #expect(await refusal(of: Self.add, by: admin) == .tooMany)
      _ = try await change(.remove(key: "k0"), at: "n1", cluster)
      #expect(await refusal(of: .limit(AccountID(1), [LimitChange(.sockets, 1)]), by: admin) == nil)
      #expect(await refusal(of: Self.add, by: admin) == nil)
      #expect(await refusal(of: Self.add, by: admin) == .tooMany)
    }
  }

  @Test func aMemberThatWasDownLearnsARemovalBehindManyOthers() async throws {
    try await withCluster(2) { cluster in
      let count = SharedKeys.keysMax + 10_000
      let removals = (0...count).map { KeyRecord.removal(key: "k\($0)") }
      let missed = AccountKey.test("k\(count)", account: 1, .read)
      try plant(removals, at: "n1", cluster)
      try plant([.test(missed.key)], at: "n2", cluster)
      for name in cluster.names { try await cluster.startSecure(name) }
      try await cluster.waitForMembers(cluster.names)
      let added = try await change(Self.add, at: "n2", cluster)
      try await eventually("both members have stored all removals") {
        try await change(.remove(key: missed.key), at: "n1", cluster).isStoredByMajority
      }
      for name in cluster.names {
        #expect(try await refusal(of: missed, at: name, cluster) == Denial.wrongKey.refusal)
        #expect(try await cluster.administrator(name).keys() == [added.listed])
      }
    }
  }

  @Test func theVoidOrdersOfARemovedKeyAreSealed() async throws {
    try await withSecureCluster(3) { cluster in
      let key = try #require(try await change(Self.add, at: "n3", cluster).key)
      let admin = try await cluster.administrator("n3")
      let definition = try await admin.accepted(.instrument(Instrument(symbol: TestCluster.symbol)))
      try await admin.waitUntilFinal(definition, timeoutMilliseconds: 60_000)
      for name in ["n1", "n2"] { try await cluster.stop(name) }
      let thief = try await cluster.connect("n3", with: Credential(key))
      let void = try await thief.accepted(.limit(definition.dot, .buy, 7, 1)).dot
      try await cluster.stop("n3")
      for name in ["n1", "n2"] { try await cluster.startSecure(name) }
      try await cluster.waitForWriters(["n1", "n2"])
      #expect(try await change(.remove(key: key.key), at: "n1", cluster).isStoredByMajority)
      try await cluster.startSecure("n3")
      #expect(try await cluster.administrator().order(void, is: .rejected).rejectCause == .sealed)
    }
  }

  @Test func aMajorityOfANewClusterTakesKeys() async throws {
    try await withCluster(3) { cluster in
      for name in ["n1", "n2"] { try await cluster.startSecure(name) }
      #expect(try await change(Self.add, at: "n1", cluster).isStoredByMajority)
    }
  }

  @Test func withoutAMajorityKeysAreRemovedButNotAdded() async throws {
    try await withSecureCluster(2) { cluster in
      let key = try #require(try await change(Self.add, at: "n1", cluster).key)
      try await cluster.stop("n2")
      let admin = try await cluster.administrator()
      try await eventually("n2 is gone") { try await !admin.status().peers.contains(where: \.connected) }
      #expect(await refusal(of: Self.add, by: admin) == .notReady)
      #expect(try await !change(.remove(key: key.key), at: "n1", cluster).isStoredByMajority)
      #expect(try await refusal(of: key, at: "n1", cluster) == Denial.wrongKey.refusal)
    }
  }

  @Test func aNewMemberGetsKeysAndLimitsAndAnObserverDoesNot() async throws {
    try await withSecureCluster(1) { cluster in
      _ = try await change(.limit(AccountID(1), [LimitChange(.sockets, 1)]), at: "n1", cluster)
      let added = try await change(Self.add, at: "n1", cluster)
      let key = try #require(added.key)
      #expect(added.limits == AccountLimits(sockets: 1))
      let invitation = try await cluster.invite("watcher")
      try await cluster.start(
        "watcher", peers: ["n1"], follows: true, isDemo: false,
        configure: {
          $0.isSecure = true
          $0.invitation = invitation.accepted(by: $0.key.publicKey)
        })
      try await cluster.startSecure("n2", invitation: cluster.invite("n2"))
      let client = try await eventually("n2 admits the key") { try? await cluster.connect("n2", with: Credential(key)) }
      #expect(try await refusal(of: key, at: "n2", cluster)?.code == .busy)
      _ = try await change(.limit(AccountID(1), [LimitChange(.sockets, nil)]), at: "n1", cluster)
      try await eventually("the limit is lifted") { try await refusal(of: key, at: "n2", cluster) == nil }
      try await client.ping()
      #expect(try await refusal(of: key, at: "watcher", cluster) == Denial.noKeys.refusal)
    }
  }

  @Test func aFileThatIsNotTheNodesStaysUntilItIsMovedAway() async throws {
    try await withCluster(3) { cluster in
      let file = URL(fileURLWithPath: cluster.directory("n1") + "/" + SharedKeyFile.name)
      try Data("mine\n".utf8).write(to: file)
      for name in cluster.names { try await cluster.startSecure(name) }
      try await cluster.waitForMembers(cluster.names)
      let outcome = try await change(Self.add, at: "n1", cluster)
      #expect(outcome.members.filter { $0.progress != .stored } == [.init(name: "n1", progress: .cannotStore)])
      #expect(try Data(contentsOf: file) == Data("mine\n".utf8) && cluster.log.contains("move it away"))
      try FileManager.default.removeItem(at: file)
      let records = try await eventually("the file is written") {
        (try? Data(contentsOf: file)).flatMap { KeyLog.decode(Array($0)) }
      }
      #expect(records == [outcome.record])
    }
  }

  @Test func aClusterThatIsNotSecureRefusesWithAdvice() async throws {
    try await withCluster(1) { cluster in
      let address = try await cluster.start("n1").address
      let outcome = try await rialto("account", "add", "bot", "--account", "7", "--to", address.description)
      #expect(outcome.code == 2 && outcome.errors.contains("n1 is not secure") && outcome.errors.contains("--keys"))
    }
  }

  @Test func theLibraryManagesKeysOfAllKinds() async throws {
    try await withSecureCluster(1) { cluster in
      let (admin, account) = (try await cluster.administrator(), AccountID(1))
      let instrument = try await admin.accepted(.instrument(Instrument(symbol: TestCluster.symbol))).dot
      let bot = try await admin.addKey(label: "bot", account: account, scopes: .orders, limits: .init(sockets: 9))
      let web = try await admin.addKey(label: "web", account: account, scopes: .read, publicKey: .longest()).key
      #expect(bot.receipt.storedBy == ["n1"] && web.secret.isEmpty && web.limits.sockets == 9)
      await #expect(throws: ClientError.self) { try await admin.addKey(label: "a b", account: account, scopes: .read) }
      #expect(try await refusal(of: web, at: "n1", cluster) == Denial.publicKey.refusal)

      let (client, order) = (
        try await cluster.connect("n1", with: Credential(bot.key)), EngineCommand.limit(instrument, .buy, 100, 1)
      )
      try await client.order(client.accepted(order).dot, is: .open)
      let payment = Transfer(.payment(to: AccountID(2)), .zero, Asset("USD")!, account: account, id: TransferID("p")!)
      let denial = Outcome.refused(RequestRefusal(.wrongAccount, "this needs a key with the scope trade"))
      #expect(try await client.submit([order, .transfer(payment)]).last == denial)

      let listed = try await admin.keys()
      #expect(listed.map(\.kind) == ["hmac", "rsa"] && listed.map(\.scopes) == [.orders, .read])
      #expect(try await admin.removeKey(bot.key.key).isStoredByMajority)
      try await cluster.stop("n1")
      try await cluster.startSecure("n1")
      try await eventually("the public key is back") { (try? await cluster.administrator().keys()) == [listed[1]] }
    }
  }

  @Test func gatewaysFollowTheCommands() async throws {
    /// The status of a request for a listen key.
    func status(of key: String, at process: RialtoProcess) async throws -> Int? {
      guard let place = try? process.output.jsonLines().first?["http"] as? String else { return nil }
      var request = URLRequest(url: try #require(URL(string: "http://\(place)/api/v3/userDataStream")))
      request.httpMethod = "POST"
      request.setValue(key, forHTTPHeaderField: "X-MBX-APIKEY")
      return (try await URLSession.shared.data(for: request).1 as? HTTPURLResponse)?.statusCode
    }
    try await withCluster(1) { cluster in
      let node = try cluster.launch("n1", more: ["--secure", "--http", "127.0.0.1:0"])
      let address = try await node.address().description
      func account(_ words: String...) async throws -> [String: Any] {
        let outcome = try await rialto(["account"] + words + ["--data", cluster.directory("n1"), "--json"])
        try #require(outcome.code == 0, "\(outcome.errors)")
        return try outcome.json()
      }
      let file = cluster.path + "/ops.key"
      let ops = try await account("add", "ops", "--account", "0", "--scopes", "admin", "--out", file)
      #expect(ops["secret"] == nil && ops["stored_by"] as? [String] == ["n1"])
      let gateway = try RialtoProcess(
        ["gateway", "--secure", "--http", "127.0.0.1:0", "--to", address, "--json"],
        shell: "RIALTO_KEY_FILE='\(file)' exec \"$0\" \"$@\"")
      let key = try #require(try await account("add", "bot", "--account", "7", "--sockets", "3")["key"] as? String)
      for process in [node, gateway] {
        try await eventually("the gateway takes the key") { try await status(of: key, at: process) == 200 }
      }
      let listed = try #require(try await account("list")["keys"] as? [[String: Any]])
      #expect(listed.map { $0["sockets"] as? Int } == [nil, 3] && listed.allSatisfy { $0["secret"] == nil })

      // The gateway learns of later keys only if it logs in again with its new key.
      _ = try await account("add", "next", "--account", "0", "--scopes", "admin", "--out", file + ".next")
      try #require(rename(file + ".next", file) == 0)
      _ = try await account("remove", "ops")
      let later = try #require(try await account("add", "later", "--account", "8")["key"] as? String)
      try await eventually("the gateway has its new key") { try await status(of: later, at: gateway) == 200 }

      _ = try await account("remove", "bot")
      #expect(try await account("remove", key)["stored_by"] as? [String] == ["n1"])
      let unknown = try await rialto("account", "remove", "bot", "--data", cluster.directory("n1"))
      #expect(unknown.code == 2 && unknown.errors.contains("the cluster has no such key"))
      for process in [node, gateway] {
        try await eventually("the gateway refuses the key") { try await status(of: key, at: process) == 401 }
      }
      for process in [gateway, node] {
        process.signal(SIGTERM)
        #expect(try await process.exitCode() == 0)
      }
    }
  }
}
