import Workloads

/// The workloads of the benchmarks.
extension Workload {
  /// `PairedFlow`.
  static func paired(route: Route = .native, gateways: Int = 0, historyLag: HistoryLag? = nil) -> Workload {
    Workload("limit orders, half makers and half takers", route: route, gateways: gateways, historyLag: historyLag)
  }

  /// `FlowModel`.
  static var engine: Workload {
    var workload = Workload("order flow 'normal'", accounts: 1_000, route: .none)
    (workload.cancelsPercent, workload.amendsPercent) = (41, 9)
    return workload
  }

  /// `BuiltHistory`.
  static func history(isRunning: Bool) -> Workload {
    var workload = Workload("stored history", accounts: 9, hasClientOrderIDs: true, route: isRunning ? .idle : .none)
    (workload.cancelsPercent, workload.amendsPercent) = (27, 8)
    return workload
  }

  static let idle = Workload("no orders", accounts: 0, route: .idle)
}
