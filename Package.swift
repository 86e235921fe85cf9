// swift-tools-version: 6.2
import PackageDescription

// The modules, from the top down, as docs/internals/architecture.md draws them. Each lies in a folder of its name. It
// may import the modules that it is `on`, and all that those are on.
//
// Orders pass through the `hot` modules. A build by Scripts/build does not optimise the `cold` ones. A module is a
// whole concept: no type is cut in two to make a part of it cold.

// Only `Commands` needs a node or a gateway, so the others compile beside those.
let commandLine = modules(
  in: "Sources/CommandLine",
  program("rialto", on: "Commands"),
  cold("Commands", on: "ClusterCommands", "Gateway", "Server"),
  cold("ClusterCommands", on: "OperatorCommands"),
  cold("OperatorCommands", on: "TraderCommands", "Backups", "Exporting"),
  cold("TraderCommands", on: "CommandSupport"),
  cold("CommandSupport", on: "Workloads", "Reports", "Provisioning", "Inspect", "CZip", "CZlib", "ArgumentParser"))

let node = modules(
  in: "Sources/Node",
  hot("Server", on: "Backups", "Exporting", "Runtime", "ReadModel"),
  cold("Backups", on: "Provisioning", "Inspect"),
  cold("Exporting", on: "RialtoClient", "Formats", "Storage", "Membership"),
  cold("Provisioning", on: "RialtoClient", "Formats", "Storage", "Membership", "Transport", "Logging"))

let gateway = modules(
  in: "Sources", hot("Gateway", on: "Reports", "FIX", "CPage", "NIOHTTP1", "NIOWebSocket", "Logging", except: "Page"))

let flows = modules(
  in: "Sources/Flows",
  hot("Workloads", on: "RialtoClient", "Formats", "Flow"),
  hot("Flow", on: "OrderBook"))

let store = modules(
  in: "Sources/Store",
  cold("Inspect", on: "StoredReplica", "Captures"),
  cold("StoredReplica", on: "Storage", "Replica"),
  hot("Storage", on: "Journal", "Resources", "CSQLite"))

let library = modules(
  in: "Sources/Library",
  cold("Reports", on: "RialtoClient", "Formats", "Resources"),
  hot("RialtoClient", on: "OrderBook", "Wire", "DequeModule", "NIOPosix"))

let protocols = modules(
  in: "Sources/Protocol",
  hot("Transport", on: "Wire", "NIOPosix"),
  hot("Wire", on: "Primitives", "CTLS", "NIOCore"),
  hot("FIX", on: "Primitives", "DequeModule"),
  hot("Formats", on: "Primitives"))

// Pure: values in, effects out. No clock, thread, socket, file or unordered iteration.
let core = modules(
  in: "Sources/Core",
  hot("Runtime", on: "Replica"),
  hot("Replica", on: "Gossip", "DequeModule"),
  hot("Gossip", on: "Membership"),
  hot("Membership", on: "EventLog"),
  hot("Journal", on: "EventLog"),
  hot("ReadModel", on: "EventLog", "CMemory", "DequeModule"),
  hot("Captures", on: "OrderBook"),
  hot("EventLog", on: "OrderBook"),
  hot("OrderBook", on: "Primitives", "CMemory"),
  hot("Primitives", on: "CInet", "COpenSSL", "CSodium"))

let system = modules(
  in: "Sources/System",
  hot("Resources", on: "CMemory"),
  c("CTLS", links: "ssl", "crypto"),
  c("CMemory"),
  c("CPage"),
  installed("CInet", apt: "libc6-dev"),
  installed("COpenSSL", pkgConfig: "libcrypto", apt: "libssl-dev"),
  installed("CSodium", pkgConfig: "libsodium", apt: "libsodium-dev"),
  installed("CSQLite", pkgConfig: "sqlite3", apt: "libsqlite3-dev"),
  installed("CZip", pkgConfig: "libzip", apt: "libzip-dev"),
  installed("CZlib", pkgConfig: "zlib", apt: "zlib1g-dev"))

let product = Array([commandLine, node, gateway, flows, store, library, protocols, core, system].joined())

// Nothing from here on is compiled for `rialto`.
let laboratory = modules(
  in: "Benchmarks",
  program("rialto-lab", on: "Laboratory"),
  program("rialto-converge", on: "ConvergeBenchmark"),
  tool("Laboratory", on: "ConvergeBenchmark", "Load", "EngineBenchmark", "Histories", "Scenarios"),
  tool("ConvergeBenchmark", on: "Experiments", "Convergence"),
  tool("Experiments", on: "Commands", "PeerSystems", "Plots"),
  hot("Load", on: "PeerSystems", "Workloads", "FIX"),
  hot("EngineBenchmark", on: "Measuring", "Workloads", "CBenchmark", "ReferenceBook"),
  hot("Convergence", on: "Gossip", "RialtoClient", "Measuring", "Plots", "HeapModule"),
  hot("Histories", on: "Inspect"),
  hot("PeerSystems", on: "Measuring"),
  hot("Measuring", on: "Resources", "NIOCore"),
  tool("Plots"),
  hot("EngineABI", on: "OrderBook", "CEngineABI"),
  c("CBenchmark", links: "ssl", "crypto", except: "preload"),
  c("CEngineABI", except: "engines.cpp"),
  c("ReferenceBook"))

let simulation = modules(
  in: "Sources/Simulation",
  tool("Scenarios", on: "Simulator"),
  hot("Simulator", on: "Runtime", "Journal", "Oracle", "HeapModule"))
let models = modules(in: "Tests/Models", hot("Oracle", on: "OrderBook"))

let suites = modules(
  in: "Tests/Suites",
  tests("BenchmarkTests", on: "Laboratory", "EngineABI", "TestSupport"),
  tests("ClusterTests", on: "Commands", "Histories", "TestSupport"),
  tests("CommandLineTests", on: "Commands", "TestSupport"),
  tests("FuzzTests", on: "Commands", "TestSupport", except: "Allocations", "dictionary", "Main"),
  tests("InspectTests", on: "Commands", "Histories", "Simulator", "TestSupport"),
  tests("GatewayTests", on: "Gateway", "NIOEmbedded", "TestSupport"),
  tests("ClientTests", on: "TestSupport"),
  tests("StorageTests", on: "Storage", "TestSupport"),
  tests("SimulatorTests", on: "Scenarios", "TestSupport"),
  tests("ReplicaTests", on: "Inspect", "Simulator", "TestSupport"),
  tests("FIXTests", on: "FIX", "TestSupport"),
  tests("FlowTests", on: "Flow", "TestSupport"),
  tests("EventLogTests", on: "EventLog", "TestSupport"),
  tests("PrimitivesTests", on: "TestSupport"),
  optimisedTests("TidyTests", on: "TestSupport"),
  optimisedTests("MembershipTests", on: "Simulator", "TestSupport"),
  optimisedTests("OrderBookTests", on: "Oracle", "TestSupport"),
  tool("TestSupport", on: "RialtoClient", "ArgumentParser"))

let package = Package(
  name: "Rialto",
  // The library needs `InlineArray`. Only Linux is tested.
  platforms: [.macOS(.v26)],
  products: [
    .executable(name: "rialto", targets: ["rialto"]),
    // Simulations, benchmarks, injected faults: `rialto` hands it the commands that need it.
    .executable(name: "rialto-lab", targets: ["rialto-lab"]),
    // Only `bench converge`, for a checkout that has not built the laboratory.
    .executable(name: "rialto-converge", targets: ["rialto-converge"]),
    // Trades with a node from another program: `import RialtoClient`.
    .library(name: "RialtoClient", targets: ["RialtoClient"]),
    // The engine as a shared library for flash1-dev/matching-engine-benchmark.
    .library(name: "RialtoEngine", type: .dynamic, targets: ["EngineABI"]),
  ],
  dependencies: [
    .package(url: "https://github.com/apple/swift-nio", from: "2.101.0"),
    .package(url: "https://github.com/apple/swift-collections", from: "1.6.0"),
    .package(url: "https://github.com/apple/swift-argument-parser", from: "1.8.0"),
    .package(url: "https://github.com/apple/swift-log", from: "1.16.0"),
  ],
  targets: product + laboratory + simulation + models + suites,
  swiftLanguageModes: [.v6]
)

if Build.tests == "quick" { remove(laboratory, from: package) }
if Build.tests == "fuzz" { replaceTestsWithFuzzer(in: package) }
addIndirectDependencies(to: package.targets)

// MARK: How a module is built

/// Variables shape the build of a checkout. Without them this is a plain package, optimised throughout, as those who
/// depend on it need: unsafe flags would forbid that.
enum Build {
  /// Scripts/build sets it. Tests may then look into the modules of the release build, so one build serves both.
  /// `quick` leaves out the laboratory and its tests. `fuzz` builds the program of Scripts/fuzz instead of all tests.
  static let tests = Context.environment["RIALTO_TESTS"]
  /// If it is set, warnings are errors. With `optimised`, all modules of `rialto` are compiled as they ship.
  static let ci = Context.environment["RIALTO_CI"]

  static let hot = warnings + inCheckout("-enable-testing") + coverage
  static let cold = hot + (ci == "optimised" ? [] : unoptimised)
  static let tool = hot + unoptimised
  static let suite = warnings + unoptimised

  static let warnings: [SwiftSetting] = ci == nil ? [] : [.treatAllWarnings(as: .error)]
  // A separate job for the module's interface would expand the tests' macros a second time.
  private static let unoptimised = inCheckout("-Onone", "-no-emit-module-separately-wmo")
  private static let coverage: [SwiftSetting] = tests == "fuzz" ? [.unsafeFlags(["-sanitize=fuzzer"])] : []

  private static func inCheckout(_ flags: String...) -> [SwiftSetting] {
    tests == nil ? [] : [.unsafeFlags(flags, .when(configuration: .release))]
  }
}

func modules(in folder: String, _ targets: Target...) -> [Target] {
  for target in targets { target.path = folder + "/" + target.name }
  return targets
}

func program(_ name: String, on below: Target.Dependency...) -> Target {
  .executableTarget(name: name, dependencies: below, swiftSettings: Build.cold)
}

func hot(_ name: String, on below: Target.Dependency..., except files: String...) -> Target {
  .target(name: name, dependencies: below, exclude: files, swiftSettings: Build.hot)
}

func cold(_ name: String, on below: Target.Dependency..., except files: String...) -> Target {
  .target(name: name, dependencies: below, exclude: files, swiftSettings: Build.cold)
}

/// A cold module that is no part of `rialto`.
func tool(_ name: String, on below: Target.Dependency...) -> Target {
  .target(name: name, dependencies: below, swiftSettings: Build.tool)
}

func tests(_ name: String, on below: Target.Dependency..., except files: String...) -> Target {
  .testTarget(name: name, dependencies: below, exclude: files, swiftSettings: Build.suite)
}

/// For loops that run for millions of steps.
func optimisedTests(_ name: String, on below: Target.Dependency...) -> Target {
  .testTarget(name: name, dependencies: below, swiftSettings: Build.hot)
}

func c(_ name: String, links libraries: String..., except files: String...) -> Target {
  .target(
    name: name, exclude: files, cSettings: Build.ci == nil ? [] : [.treatAllWarnings(as: .error)],
    cxxSettings: Build.ci == nil ? [] : [.treatAllWarnings(as: .error)],
    linkerSettings: libraries.map { .linkedLibrary($0) })
}

func installed(_ name: String, pkgConfig: String? = nil, apt: String) -> Target {
  .systemLibrary(name: name, pkgConfig: pkgConfig, providers: [.apt([apt])])
}

func dependency(named name: String) -> Target.Dependency {
  switch name {
  case "ArgumentParser": .product(name: name, package: "swift-argument-parser")
  case "DequeModule", "HeapModule": .product(name: name, package: "swift-collections")
  case "Logging": .product(name: name, package: "swift-log")
  case _ where name.hasPrefix("NIO"): .product(name: name, package: "swift-nio")
  default: .byName(name: name)
  }
}

/// SwiftPM compiles a module again only when a direct dependency has changed. If a struct of an indirect one got
/// another layout, the program would crash. So all dependencies become direct.
func addIndirectDependencies(to targets: [Target]) {
  let direct = Dictionary(uniqueKeysWithValues: targets.map { ($0.name, $0.dependencies) })
  for target in targets {
    var names: Set<String> = []
    func visit(_ module: String) {
      for case .byNameItem(let name, _) in direct[module] ?? [] where names.insert(name).inserted { visit(name) }
    }
    visit(target.name)
    target.dependencies = names.sorted().map(dependency)
  }
}

/// SwiftPM builds every target with the tests. Of the laboratory, the product's tests need only `Histories`.
func remove(_ laboratory: [Target], from package: Package) {
  let names = laboratory.map(\.name).filter { $0 != "Histories" } + ["BenchmarkTests", "RialtoEngine"]
  package.targets.removeAll { names.contains($0.name) }
  package.products.removeAll { names.contains($0.name) }
}

func replaceTestsWithFuzzer(in package: Package) {
  package.targets.removeAll { $0.isTest }
  // No check runs these, and instrumented code is slow to compile.
  let unchecked = ["Replica", "Runtime", "Transport", "Gateway", "Reports", "Workloads"]
  for target in package.targets where unchecked.contains(target.name) { target.swiftSettings = Build.suite }
  package.targets += [
    .target(name: "CAllocations", path: "Tests/Suites/FuzzTests/Allocations"),
    .executableTarget(
      name: "fuzz", dependencies: ["CAllocations", "Commands", "TestSupport"], path: "Tests/Suites/FuzzTests",
      exclude: ["Allocations", "dictionary", "Suites"], swiftSettings: Build.warnings,
      linkerSettings: [.linkedLibrary("stdc++")]),
  ]
}
