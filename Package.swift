// swift-tools-version: 6.2
import PackageDescription

// Two variables shape the build of a checkout. Without them this is a plain package, as those who depend on it need:
// unsafe flags would forbid that.
// - RIALTO_TESTS, which Scripts/build sets: tests may look into the modules of the release build, so one build serves
//   both. Cold modules, which no order passes through, are not optimised.
//   `quick` leaves out the laboratory's tests. `fuzz` builds the program of Scripts/fuzz instead of all tests.
// - RIALTO_CI: warnings are errors, and all modules of `rialto` are optimised as they ship.
let isTestable = Context.environment["RIALTO_TESTS"] != nil
let isQuick = Context.environment["RIALTO_TESTS"] == "quick"
let isFuzzing = Context.environment["RIALTO_TESTS"] == "fuzz"
let isCI = Context.environment["RIALTO_CI"] != nil

@MainActor func inCheckout(_ flags: String...) -> [SwiftSetting] {
  isTestable ? [.unsafeFlags(flags, .when(configuration: .release))] : []
}

let warnings: [SwiftSetting] = isCI ? [.treatAllWarnings(as: .error)] : []
let testable = inCheckout("-enable-testing")
// The compiler's checks of its own output do not change the code.
let unverified = inCheckout("-Xfrontend", "-sil-verify-none", "-Xfrontend", "-disable-llvm-verify")
let unoptimised = inCheckout("-Onone") + unverified
let coverage: [SwiftSetting] = isFuzzing ? [.unsafeFlags(["-sanitize=fuzzer"])] : []
// The engine's and the wire's public types are deprecated only for a package that has fetched this one. SwiftPM shows
// no warnings from within such a dependency, whereas each use in a checkout of its own would give one.
let isDependency = Context.packageDirectory.split(separator: "/").dropLast().last == "checkouts" && !isTestable
let deprecations: [SwiftSetting] = isDependency ? [.define("RIALTO_DEPENDENCY")] : []
let strict = warnings + testable + coverage + deprecations + (isCI ? [] : unverified)
let cold = strict + (isCI ? [] : unoptimised)
let tools = strict + unoptimised
let tests = warnings + unoptimised
let strictC: [CSetting] = isCI ? [.treatAllWarnings(as: .error)] : []
let strictCXX: [CXXSetting] = isCI ? [.treatAllWarnings(as: .error)] : []

let nioCore: Target.Dependency = .product(name: "NIOCore", package: "swift-nio")
let nioPosix: Target.Dependency = .product(name: "NIOPosix", package: "swift-nio")
let nioEmbedded: Target.Dependency = .product(name: "NIOEmbedded", package: "swift-nio")
let nioHTTP: Target.Dependency = .product(name: "NIOHTTP1", package: "swift-nio")
let nioWebSocket: Target.Dependency = .product(name: "NIOWebSocket", package: "swift-nio")
let log: Target.Dependency = .product(name: "Logging", package: "swift-log")
let heap: Target.Dependency = .product(name: "HeapModule", package: "swift-collections")
let deque: Target.Dependency = .product(name: "DequeModule", package: "swift-collections")
let argumentParser: Target.Dependency = .product(name: "ArgumentParser", package: "swift-argument-parser")

let package = Package(
  name: "Rialto",
  // The library needs `Synchronization` and 128-bit integers. Only Linux is tested.
  platforms: [.macOS(.v15)],
  products: [
    .executable(name: "rialto", targets: ["rialto"]),
    // Simulations, benchmarks, injected faults: `rialto` hands it the commands that need it.
    .executable(name: "rialto-lab", targets: ["rialto-lab"]),
    // Trades with a node from another program: `import RialtoClient`. The rest is for programs that name those modules.
    .library(name: "RialtoClient", targets: ["RialtoClient", "Client", "OrderBook", "Primitives", "Wire"]),
    .library(name: "RialtoEngine", type: .dynamic, targets: ["EngineABI"]),
  ],
  dependencies: [
    .package(url: "https://github.com/apple/swift-nio", from: "2.101.0"),
    .package(url: "https://github.com/apple/swift-collections", from: "1.6.0"),
    .package(url: "https://github.com/apple/swift-argument-parser", from: "1.8.0"),
    .package(url: "https://github.com/apple/swift-log", from: "1.16.0"),
  ],
  targets: [
    .systemLibrary(
      name: "COpenSSL", path: "Sources/System/COpenSSL", pkgConfig: "libcrypto", providers: [.apt(["libssl-dev"])]),
    .systemLibrary(
      name: "CSodium", path: "Sources/System/CSodium", pkgConfig: "libsodium", providers: [.apt(["libsodium-dev"])]),
    .systemLibrary(
      name: "CSQLite", path: "Sources/System/CSQLite", pkgConfig: "sqlite3", providers: [.apt(["libsqlite3-dev"])]),
    .systemLibrary(
      name: "CZlib", path: "Sources/System/CZlib", pkgConfig: "zlib", providers: [.apt(["zlib1g-dev"])]),
    .target(
      name: "CTLS", path: "Sources/System/CTLS", cSettings: strictC,
      linkerSettings: [.linkedLibrary("ssl"), .linkedLibrary("crypto")]),
    .target(name: "CMemory", path: "Sources/System/CMemory"),
    .target(name: "CPage", path: "Sources/System/CPage", cSettings: strictC),
    // Pure: values in, effects out. No clock, thread, socket, file or unordered iteration.
    .target(
      name: "Primitives", dependencies: ["COpenSSL", "CSodium"], path: "Sources/Core/Primitives", swiftSettings: strict),
    .target(
      name: "OrderBook", dependencies: ["Primitives", "CMemory"], path: "Sources/Core/OrderBook", swiftSettings: strict),
    .target(
      name: "EventLog", dependencies: ["Primitives", "OrderBook"], path: "Sources/Core/EventLog", swiftSettings: strict),
    .target(
      name: "Journal", dependencies: ["Primitives", "EventLog"], path: "Sources/Core/Journal", swiftSettings: strict),
    .target(
      name: "Present", dependencies: ["Primitives", "OrderBook", "EventLog", "CMemory", deque],
      path: "Sources/Core/Present", swiftSettings: strict),
    .target(
      name: "Membership", dependencies: ["Primitives", "EventLog"], path: "Sources/Core/Membership",
      swiftSettings: strict),
    .target(
      name: "Gossip", dependencies: ["Primitives", "EventLog", "Membership"], path: "Sources/Core/Gossip",
      swiftSettings: strict),
    .target(
      name: "Replica", dependencies: ["Primitives", "OrderBook", "EventLog", "Membership", "Gossip", deque],
      path: "Sources/Core/Replica", swiftSettings: strict),
    // Carries out a replica's effects on any disk, network and clock.
    .target(
      name: "Runtime", dependencies: ["Primitives", "EventLog", "Membership", "Gossip", "Replica"],
      swiftSettings: strict),
    .target(name: "Flow", dependencies: ["Primitives", "OrderBook"], swiftSettings: strict),
    // Shells: they interpret effects.
    .target(name: "Resources", dependencies: ["CMemory"], swiftSettings: strict),
    .target(
      name: "Storage",
      dependencies: ["Primitives", "OrderBook", "EventLog", "Journal", "CSodium", "CSQLite", "Resources"],
      swiftSettings: strict),
    .target(
      name: "Wire", dependencies: ["Primitives", "COpenSSL", "CTLS", nioCore], path: "Sources/Protocol/Wire",
      swiftSettings: strict),
    .target(
      name: "Transport", dependencies: ["Primitives", "Wire", nioCore, nioPosix], path: "Sources/Protocol/Transport",
      swiftSettings: strict),
    .target(name: "FIX", dependencies: ["Primitives", deque], path: "Sources/Protocol/FIX", swiftSettings: strict),
    .target(
      name: "RialtoClient",
      dependencies: ["Primitives", "OrderBook", "Wire", "COpenSSL", "CSodium", deque, nioCore, nioPosix],
      swiftSettings: strict),
    .target(name: "Client", dependencies: ["RialtoClient"], swiftSettings: strict),
    // Writes JSON and CSV, also for every order over HTTP.
    .target(name: "Formats", dependencies: ["Primitives"], swiftSettings: strict),
    // The state of nodes and clusters, as JSON, metrics and sentences.
    .target(name: "Reports", dependencies: ["Formats", "RialtoClient", "Resources"], swiftSettings: cold),
    // Gives a node its directory: small files, founding, invitations, backups.
    .target(
      name: "Provisioning", dependencies: ["Formats", "Inspect", "RialtoClient", "Storage", "Transport", log],
      swiftSettings: cold),
    // Verifies a copy, finds where two differ, and repairs one.
    .target(
      name: "Inspect", dependencies: ["Storage", "Replica", "EventLog", "OrderBook", "Membership", "Primitives"],
      swiftSettings: cold),
    .target(
      name: "Server",
      dependencies: [
        "Journal", "Present", "Replica", "Runtime", "Storage", "Inspect", "Transport", "Wire",
        "RialtoClient", "Formats", "Provisioning", "Resources", nioCore, nioPosix, log,
      ],
      swiftSettings: strict),
    // HTTP, WebSocket, FIX, metrics and the page: a client of a node, like any other.
    .target(
      name: "Gateway",
      dependencies: [
        "RialtoClient", "OrderBook", "Primitives", "Resources", "COpenSSL", "CPage", nioCore, nioPosix, nioHTTP,
        nioWebSocket, log, "Formats", "Reports", "FIX",
      ],
      exclude: [
        "page.html", "page.css", "base.js", "amounts.js", "instruments.js", "market.js", "orders.js", "account.js",
        "funds.js", "cluster.js", "charts.js", "terms.js", "dialogs.js", "operator.js", "keys.js", "start.js",
        "ticket.js", "checks.js", "sentences.js", "plot.js", "picture.js", "trace.js",
      ].map { "Page/" + $0 },
      swiftSettings: strict),
    // Sends order flows to nodes, or replays them: the loops that commands run for every operation.
    .target(
      name: "Workloads", dependencies: ["Flow", "Formats", "OrderBook", "Primitives", "RialtoClient"],
      swiftSettings: strict),
    .target(
      name: "Commands",
      dependencies: [
        "Gateway", "Server", "RialtoClient", "Flow", "Formats", "Workloads", "Storage", "Inspect", "Gossip",
        "Resources", "CMemory", "CZlib",
        argumentParser, log, nioCore, nioPosix,
      ],
      swiftSettings: cold),
    .executableTarget(name: "rialto", dependencies: ["Commands"], swiftSettings: strict),
    // The laboratory. Nothing of it is compiled for `rialto`.
    .executableTarget(
      name: "rialto-lab", dependencies: ["Laboratory"], path: "Benchmarks/rialto-lab", swiftSettings: strict),
    .target(
      name: "Laboratory",
      dependencies: [
        "Commands", "Gateway", "Server", "RialtoClient", "Flow", "Storage", "Inspect", "Histories", "Simulator",
        "EngineBenchmark", "PeerSystems", "Convergence", "Gossip", "Pipeline", "Plots", "Load", "FIX", "CSQLite",
        "Provisioning", argumentParser, nioCore, nioPosix,
      ],
      path: "Benchmarks/Laboratory", swiftSettings: tools),
    .target(
      name: "Simulator",
      dependencies: [
        "Primitives", "OrderBook", "EventLog", "Membership", "Gossip", "Journal", "Replica", "Runtime", "Oracle", heap,
      ],
      swiftSettings: strict),
    // Figures come from here.
    .target(
      name: "Pipeline",
      dependencies: [
        "Measuring", "Replica", "Runtime", "Simulator", "Storage", "Gossip", "Flow", "OrderBook", "EventLog",
        "Membership",
        "Primitives", "Journal",
        "RialtoClient",
        "Wire", "COpenSSL", "CSodium", "CSQLite", nioCore,
      ],
      path: "Benchmarks/Pipeline", swiftSettings: strict),
    // The loops of benchmarks that send load and time each order.
    .target(
      name: "Load",
      dependencies: [
        "Convergence", "Measuring", "PeerSystems", "Pipeline", "Workloads", "RialtoClient", "Flow", "OrderBook",
        "FIX", "Formats", "Primitives", "Wire", deque, nioCore,
      ],
      path: "Benchmarks/Load", swiftSettings: strict),
    // Clocks, percentiles, the kernel's counters, sockets and errors, for all benchmarks.
    .target(
      name: "Measuring", dependencies: ["Resources", nioCore], path: "Benchmarks/Measuring", swiftSettings: strict),
    .target(
      name: "EngineBenchmark",
      dependencies: ["CBenchmark", "Measuring", "OrderBook", "Primitives", "ReferenceBook", "Workloads"],
      path: "Benchmarks/Engine", swiftSettings: strict),
    // Directories with long histories in them, for tests and figures.
    .target(
      name: "Histories",
      dependencies: [
        "Inspect", "Storage", "Replica", "EventLog", "Membership", "OrderBook", "Primitives",
      ],
      path: "Benchmarks/History", swiftSettings: strict),
    // Other replicated systems, to be measured in the same run.
    .target(name: "PeerSystems", dependencies: ["Measuring"], path: "Benchmarks/Peers", swiftSettings: strict),
    // Pictures of figures, as SVG.
    .target(name: "Plots", path: "Benchmarks/Plots", swiftSettings: tools),
    // The dissemination core by itself: simulated, and behind the Maelstrom protocol.
    .target(
      name: "Convergence",
      dependencies: ["Primitives", "OrderBook", "EventLog", "Membership", "Gossip", "Measuring", "Plots", heap],
      path: "Benchmarks/Convergence", swiftSettings: strict),
    .target(
      name: "CBenchmark", path: "Benchmarks/CBenchmark", exclude: ["preload"], cSettings: strictC,
      linkerSettings: [.linkedLibrary("ssl"), .linkedLibrary("crypto")]),
    .target(name: "ReferenceBook", path: "Benchmarks/ReferenceBook", cxxSettings: strictCXX),
    // The engine as a shared library for flash1-dev/matching-engine-benchmark.
    .target(
      name: "EngineABI", dependencies: ["CEngineABI", "CMemory", "OrderBook", "Primitives"],
      path: "Benchmarks/EngineABI",
      swiftSettings: strict),
    .target(
      name: "CEngineABI", path: "Benchmarks/CEngineABI", exclude: ["engines.cpp"],
      cSettings: strictC),
    .testTarget(name: "PrimitivesTests", dependencies: ["Primitives"], swiftSettings: tests),
    // The rules of the book a second time, plain and slow: tests and simulations hold the engine against it.
    .target(
      name: "Oracle", dependencies: ["OrderBook", "Primitives"], path: "Tests/Oracle", swiftSettings: strict),
    // Shared by tests of several targets: processes, waiting, ports, directories, a scripted node.
    .target(
      name: "TestSupport", dependencies: ["RialtoClient", "Wire", argumentParser, nioCore, nioPosix],
      path: "Tests/Support",
      swiftSettings: tools),
    // The loops of seeded tests. Unlike the tests, they are optimised: they run for millions of steps.
    .testTarget(name: "BookHarness", dependencies: ["OrderBook", "Oracle", "Primitives"], swiftSettings: strict),
    .testTarget(
      name: "MembershipHarness", dependencies: ["Membership", "EventLog", "Primitives", "Simulator"],
      swiftSettings: strict),
    .testTarget(
      name: "OrderBookTests", dependencies: ["BookHarness", "OrderBook", "Oracle", "Primitives"], swiftSettings: tests),
    .testTarget(name: "FIXTests", dependencies: ["FIX", "Primitives"], swiftSettings: tests),
    .testTarget(name: "FlowTests", dependencies: ["Flow"], swiftSettings: tests),
    .testTarget(name: "EventLogTests", dependencies: ["EventLog"], swiftSettings: tests),
    .testTarget(
      name: "MembershipTests",
      dependencies: ["MembershipHarness", "Membership", "EventLog", "Primitives", "Simulator"],
      swiftSettings: tests),
    .testTarget(
      name: "ReplicaTests", dependencies: ["Replica", "Inspect", "Membership", "Runtime", "Simulator", "TestSupport"],
      swiftSettings: tests),
    .testTarget(
      name: "SimulatorTests", dependencies: ["Simulator", "Replica", "Membership", "OrderBook", "Primitives"],
      exclude: ["Scenarios"],
      swiftSettings: tests),
    .testTarget(
      name: "InspectTests",
      dependencies: [
        "Inspect", "Histories", "Storage", "Replica", "EventLog", "Membership", "OrderBook", "Primitives", "Simulator",
        "Commands", "TestSupport",
      ],
      swiftSettings: tests),
    .testTarget(
      name: "StorageTests", dependencies: ["Storage", "Journal", "CSQLite", "TestSupport"], swiftSettings: tests),
    .testTarget(name: "ClientTests", dependencies: ["RialtoClient", "TestSupport"], swiftSettings: tests),
    .testTarget(
      name: "CommandLineTests",
      dependencies: [
        "Commands", "Workloads", "Gateway", "Server", "RialtoClient", "Flow", "OrderBook", "Primitives", "EventLog",
        "Membership",
        "Gossip", "Wire", "Inspect", "Present", "TestSupport", nioCore,
      ], swiftSettings: tests),
    .testTarget(
      name: "ClusterTests",
      dependencies: [
        "Server", "RialtoClient", "Gossip", "EventLog", "Membership", "OrderBook", "Primitives", "Replica", "Runtime",
        "Gateway", "Present", "Storage", "Wire", "Transport", "CSQLite", "Inspect", "Histories", "Commands",
        "TestSupport", nioCore, log,
      ], swiftSettings: tests),
    .testTarget(
      name: "BenchmarkTests",
      dependencies: [
        "Pipeline", "Plots", "EngineBenchmark", "EngineABI", "CEngineABI", "Oracle", "PeerSystems", "ReferenceBook",
        "Convergence", "Gossip", "OrderBook", "Primitives", "Commands", "Laboratory", "Simulator", "Histories",
        "Load",
        "TestSupport",
      ],
      swiftSettings: tests),
    .testTarget(
      name: "GatewayTests",
      dependencies: ["Gateway", "RialtoClient", "Primitives", nioCore, nioEmbedded, nioPosix, log],
      swiftSettings: tests),
    .testTarget(
      name: "FuzzTests", dependencies: ["Commands", "TestSupport"], path: "Tests/Fuzz",
      exclude: ["Allocations", "Corpus", "dictionary", "Main"], swiftSettings: tests),
    .testTarget(name: "TidyTests", swiftSettings: warnings),
  ],
  swiftLanguageModes: [.v6]
)

if isQuick { package.targets.removeAll { $0.name == "BenchmarkTests" } }

if isFuzzing {
  package.targets.removeAll { $0.isTest }
  // No check runs these, and instrumented code is slow to compile.
  let unchecked = ["Replica", "Runtime", "Transport", "Gateway", "Reports", "Workloads"]
  for target in package.targets where unchecked.contains(target.name) { target.swiftSettings = tests }
  package.targets += [
    .target(name: "CAllocations", path: "Tests/Fuzz/Allocations"),
    .executableTarget(
      name: "fuzz", dependencies: ["CAllocations", "Commands", "TestSupport"], path: "Tests/Fuzz",
      exclude: ["Allocations", "Corpus", "dictionary", "Suites"], swiftSettings: warnings,
      linkerSettings: [.linkedLibrary("stdc++")]),
  ]
}
