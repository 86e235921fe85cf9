import Directories
import Logging
import Replica
import Server

extension NodeLaunch {
  /// The configuration that `rialto node` would derive from `arguments`.
  package func configuration(logger: Logger) throws -> NodeConfiguration {
    try files.create { logger.warning("\($0)") }
    let invitation = try AcceptedInvitation.load(from: files.path)
    let remembers = !isDemo || secretPath != nil
    let remembered = remembers ? AddressFile.load(from: files.path) : nil
    var addresses = peers.compactMap { Address($0) }
    for address in (invitation?.introduction.addresses ?? []) + (remembered?.peers ?? []) {
      if !addresses.contains(address) { addresses.append(address) }
    }
    var configuration = NodeConfiguration(
      genesis: try GenesisFile.load(genesisPath), name: name, key: try KeyFile.loadOrCreate(files.keyPath),
      dataDirectory: files.path, listen: listen, peers: addresses, seed: .random(in: 0 ... .max), logger: logger)
    (configuration.isSecure, configuration.invitation) = (!isInsecure, invitation)
    if let secretPath { configuration.clusterSecret = try ClusterSecret(file: secretPath) }
    (configuration.isDemo, configuration.remembersAddresses) = (isDemo, remembers)
    configuration.gossip.fanout = settings.fanout
    configuration.writers = writers
    return configuration
  }

  /// The options that `rialto cluster up` has checked and stored.
  private var writers: WriterConfiguration {
    let options = settings.nodeOptions ?? [:]
    func microseconds(_ option: String) -> UInt64? {
      options[option].flatMap { TimeSpan(argument: $0) }.map { $0.milliseconds * 1_000 }
    }
    var writers = WriterConfiguration()
    if let time = microseconds("--drop-after") { writers.dropAfterMicroseconds = time }
    if let time = microseconds("--remove-after") { writers.removeAfterMicroseconds = time }
    writers.membersMin = options["--members-min"].flatMap { Int($0) }
    return writers
  }
}
