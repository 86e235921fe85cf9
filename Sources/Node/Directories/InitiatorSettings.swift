import Foundation
import Provisioning
import RialtoClient

/// The settings file with which a stock QuickFIX initiator trades on a local cluster or a demo.
package struct InitiatorSettings {
  private static let dictionaryName = "FIX44.xml"

  /// Holds the file, and the initiator's store and log. Absolute, so that the initiator may run anywhere.
  let folder: String
  /// The initiator tries them in turn.
  let addresses: [Address]
  /// The path of QuickFIX's own dictionary; nil if none was found.
  let dictionary: String?
  let hasDemoKeys: Bool

  package init(folder: String, addresses: [Address], dictionary: String?, hasDemoKeys: Bool = true) {
    (self.folder, self.addresses, self.dictionary, self.hasDemoKeys) = (folder, addresses, dictionary, hasDemoKeys)
  }

  package var path: String { folder + "/initiator.cfg" }

  /// The steps that are left to the user before the file works.
  package var remarks: [String] {
    (dictionary == nil ? ["found no \(Self.dictionaryName); copy QuickFIX's to where your initiator runs"] : [])
      + (hasDemoKeys ? [] : ["secure nodes accept no demo key; get a Username and Password from `rialto account add`"])
  }

  /// Looks in the current directory, in the Python environment, beside each folder of PATH, and in the system.
  package static func findDictionary(environment: [String: String] = ProcessInfo.processInfo.environment) -> String? {
    let beside = (environment["PATH"] ?? "").split(separator: ":").map { "\($0)/.." }
    let prefixes = [environment["VIRTUAL_ENV"]].compactMap(\.self) + beside + ["/usr", "/usr/local"]
    return (["."] + prefixes.map { $0 + "/share/quickfix" })
      .map { URL(fileURLWithPath: "\($0)/\(dictionaryName)").standardizedFileURL.path }
      .first(where: FileManager.default.isReadableFile)
  }

  package func write() throws {
    guard SecretFile.makeDirectory(folder) else { throw Files.failure("cannot create \(folder)") }
    try OutputFile.write(Array(text.utf8), to: path)
  }

  var text: String {
    let hosts = addresses.enumerated().map { index, address in
      let suffix = index == 0 ? "" : "\(index)"
      return "SocketConnectHost\(suffix)=\(address.host)\nSocketConnectPort\(suffix)=\(address.port)"
    }
    return """
      # Settings of a QuickFIX initiator. Copy this file before you change it: Rialto replaces and deletes its own.
      \(remarks.map { "# Note: \($0).\n" }.joined())
      [DEFAULT]
      ConnectionType=initiator
      ReconnectInterval=1
      SocketNodelay=Y
      FileStorePath=\(folder)/store
      FileLogPath=\(folder)/log
      # The market never closes. A QuickFIX that lacks NonStopSession logs on again at midnight UTC.
      NonStopSession=Y
      StartTime=00:00:00
      EndTime=00:00:00
      UseDataDictionary=Y
      DataDictionary=\(dictionary ?? Self.dictionaryName)
      # These ports have no TLS. With TLS, stock engines accept any certificate: docs/fix.md#check-the-certificate.
      # QuickFIX needs a tunnel that checks it. QuickFIX/J needs these settings:
      #   SocketUseSSL=Y
      #   SocketTrustStore=trust.jks
      #   SocketTrustStorePassword=changeit
      #   EndpointIdentificationAlgorithm=HTTPS

      [SESSION]
      BeginString=FIX.4.4
      SenderCompID=CLIENT
      TargetCompID=RIALTO
      HeartBtInt=5
      ResetOnLogon=Y
      # QuickFIX does not send these two. Copy them to the tags 553 and 554 of the Logon, in toAdmin.
      Username=\(hasDemoKeys ? "demo-7" : "KEY")
      Password=\(hasDemoKeys ? "demo-7" : "SECRET")
      \(hosts.joined(separator: "\n"))

      """
  }
}

extension ClusterDirectory {
  /// The name cannot collide with a node's folder, because no node name contains a period.
  package var initiatorFolder: String { URL(fileURLWithPath: path + "/quickfix.d").standardizedFileURL.path }

  /// Lists the nodes that are down, too: they return to their ports.
  /// - Returns: nil if FIX is off, or if no node has opened it yet.
  package func initiator(for settings: Settings) -> InitiatorSettings? {
    let names = settings.names.sorted(byName: \.self).filter { settings.fixAddresses?[$0] != nil }
    let addresses = names.compactMap { settings.fixAddresses?[$0] }
    guard settings.fix == true, !addresses.isEmpty else { return nil }
    return InitiatorSettings(
      folder: initiatorFolder, addresses: addresses.compactMap { Address($0) }, dictionary: settings.fixDictionary,
      hasDemoKeys: !names.contains { SecureFile(in: node($0).path).isRemembered })
  }
}
