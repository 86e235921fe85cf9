import Formats
import Foundation
import Resources
import RialtoClient

/// The machine and build that figures come from.
package struct Machine: Hashable, Sendable {
  package let processor: String
  package let processors: Int
  let memoryBytes: Int
  package let kernel: String
  package let architecture: String
  /// A build with optimisation; figures of any other say nothing.
  package let isOptimised: Bool

  /// The load average of the last minute; 0 if the system does not say.
  package static func loadHundredths() -> Int {
    var load = 0.0
    return getloadavg(&load, 1) == 1 ? Int((load * 100).rounded()) : 0
  }

  package static func here() -> Machine {
    func text(_ bytes: UnsafeRawBufferPointer) -> String { String(decoding: bytes.prefix { $0 != 0 }, as: UTF8.self) }
    var name = utsname()
    uname(&name)
    let model = ControlGroup.text("/proc/cpuinfo").firstMatch(of: #/model name\s*: *(.*\S)/#)
    #if DEBUG
      let isOptimised = false
    #else
      let isOptimised = true
    #endif
    return Machine(
      processor: String(model?.1 ?? "unknown processor"), processors: sysconf(Int32(_SC_NPROCESSORS_ONLN)),
      memoryBytes: (ControlGroup.number(after: "MemTotal:", in: ControlGroup.text("/proc/meminfo")) ?? 0) * 1_024,
      kernel: withUnsafeBytes(of: name.release, text), architecture: withUnsafeBytes(of: name.machine, text),
      isOptimised: isOptimised)
  }

  package var json: JSONLine {
    JSONLine([
      "processor": processor, "processors": processors, "memory_bytes": memoryBytes, "kernel": kernel,
      "architecture": architecture, "release_build": isOptimised,
    ])
  }

  package var text: String { "\(processor), \(processors) cores, \(memoryBytes >> 30) GiB, Linux \(kernel)" }
}

extension Machine {
  /// Reads what `json` wrote.
  package init?(_ machine: JSONTree) {
    guard let processor = machine["processor"].text, let kernel = machine["kernel"].text else { return nil }
    self.init(
      processor: processor, processors: machine["processors"].integer ?? 0,
      memoryBytes: machine["memory_bytes"].integer ?? 0, kernel: kernel,
      architecture: machine["architecture"].text ?? "", isOptimised: machine["release_build"].integer != 0)
  }
}
