import ArgumentParser
import Measuring
import PeerSystems

/// The other systems that benchmarks measure beside Rialto.
enum PeerKind: String, CaseIterable, ExpressibleByArgument, Sendable {
  case nats
  case natsSynced = "nats-synced"
  case redis
  case etcd

  /// A cluster that is not started yet.
  /// - Throws: `BenchError` if its program is not installed.
  func system(programs: String?, directory: String) throws -> any PeerServers & PeerSystem {
    let programs = PeerPrograms(directory: programs)
    return switch self {
    case .nats: try NatsCluster(programs: programs, directory: directory, sync: .interval)
    case .natsSynced: try NatsCluster(programs: programs, directory: directory, sync: .always)
    case .redis: try RedisCluster(programs: programs, directory: directory)
    case .etcd: try EtcdCluster(programs: programs, directory: directory)
    }
  }

  /// The names of those that are installed, and `nginx` if that is.
  static func installed(in programs: String?) -> Set<String> {
    let names = allCases.filter { (try? $0.system(programs: programs, directory: "")) != nil }.map(\.rawValue)
    return Set(names + ["nginx"].filter { (try? PeerPrograms(directory: programs).path(of: $0)) != nil })
  }
}
