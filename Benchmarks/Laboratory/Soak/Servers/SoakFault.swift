/// A fault that a soak injects into its servers.
enum SoakFault: String, CaseIterable, Sendable {
  case kill = "killed"
  case pause = "paused"
  case cut = "cut off"
  case fullDisk = "disk full"
  case replace = "replaced"
  case restart = "restarted"
  case deaf = "hears nothing"
  case outage = "majority killed"
  case absence = "down for longer than --keep"
  case flip = "bit flipped"
  case mute = "is not heard"
  case oneWayLink = "is not heard by one"
  case slowDisk = "disk slow"
  case stalledDisk = "disk stalled"
  case stalledJournal = "journal stalled"
  case stalledDatabase = "database stalled"
  case powerCut = "power cut"
  case majorityPowerCut = "power cut of a majority"
  case blackout = "power cut of all nodes"
  case gatewayKill = "gateway killed"
  case rollingRestart = "all restarted in turn"

  /// Among five nodes or more, these may accompany a fault of one node.
  static let companions: [Self] = [.kill, .pause, .cut, .fullDisk, .replace, .stalledDisk, .powerCut]
  /// A run begins with these, so that a minute covers them.
  static let basic: [Self] = [.kill, .pause, .cut, .fullDisk, .replace, .deaf, .stalledDisk, .blackout]

  private var delaysDisk: Bool { [.slowDisk, .stalledDisk, .stalledJournal, .stalledDatabase].contains(self) }
  private var cutsPower: Bool { [.powerCut, .majorityPowerCut, .blackout].contains(self) }
  private var isOneWay: Bool { [.deaf, .mute, .oneWayLink].contains(self) }

  var keepsProcess: Bool { self == .pause || self == .cut || isOneWay || delaysDisk }
  var needsMachine: Bool { delaysDisk || cutsPower || isOneWay }
  /// Whether it cannot spare the first node and the gateway.
  var endsMeasuredProcess: Bool { [.blackout, .gatewayKill, .rollingRestart].contains(self) }
  var leastTime: Duration { .seconds(self == .absence ? SoakServers.keepSeconds + 15 : 0) }
}
