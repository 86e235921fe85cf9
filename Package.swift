// swift-tools-version: 6.2
import PackageDescription

// Scripts/build sets RIALTO_UNOPTIMISED=commands,tests. A release build then skips the optimiser, and compiles sooner,
// for modules that no order passes through. Without the variable there are no unsafe flags.
let unoptimised = Context.environment["RIALTO_UNOPTIMISED"] ?? ""
// A separate job for the module's interface would expand the tests' macros a second time.
let noOptimiser = SwiftSetting.unsafeFlags(
  ["-Onone", "-no-emit-module-separately-wmo"], .when(configuration: .release))
let commandSettings = unoptimised.contains("commands") ? [noOptimiser] : []
let testSettings = unoptimised.contains("tests") ? [noOptimiser] : []

let argumentParser: Target.Dependency = .product(name: "ArgumentParser", package: "swift-argument-parser")
let deque: Target.Dependency = .product(name: "DequeModule", package: "swift-collections")
let heap: Target.Dependency = .product(name: "HeapModule", package: "swift-collections")
let logging: Target.Dependency = .product(name: "Logging", package: "swift-log")
let nioCore: Target.Dependency = .product(name: "NIOCore", package: "swift-nio")
let nioEmbedded: Target.Dependency = .product(name: "NIOEmbedded", package: "swift-nio")
let nioHTTP1: Target.Dependency = .product(name: "NIOHTTP1", package: "swift-nio")
let nioPosix: Target.Dependency = .product(name: "NIOPosix", package: "swift-nio")
let nioWebSocket: Target.Dependency = .product(name: "NIOWebSocket", package: "swift-nio")

// Each target lists its indirect dependencies too, and TidyTests checks that. SwiftPM recompiles a module only when a
// listed dependency changes, so a new struct layout in an unlisted one would crash the program.
let primitives: [Target.Dependency] = ["CInet", "COpenSSL", "CSodium", "Primitives"]
let orderBook: [Target.Dependency] = primitives + ["CMemory", "OrderBook"]
let client: [Target.Dependency] = orderBook + ["CTLS", "RialtoClient", "Wire", deque, nioCore, nioPosix]
let replica: [Target.Dependency] = ["EventLog", "Gossip", "Membership", "Replica"]
let storage: [Target.Dependency] = ["CSQLite", "Journal", "Resources", "Storage"]
let simulator: [Target.Dependency] = ["Oracle", "Runtime", "Simulator", heap]
let directories: [Target.Dependency] =
  client + replica + storage + [
    "Captures", "Directories", "Formats", "Inspect", "Provisioning", "Reports", "StoredReplica", "Transport", logging,
  ]
let commandSupport: [Target.Dependency] =
  directories + ["CZip", "CZlib", "CommandSupport", "Flow", "Workloads", argumentParser]
let clusterCommands: [Target.Dependency] =
  commandSupport + [
    "Backups", "ClusterCommands", "Exporting", "Grammar", "Measuring", "OperatorCommands", "ScenarioLanguage",
    "TraderCommands",
  ]
let commands: [Target.Dependency] =
  clusterCommands + [
    "CPage", "Commands", "ConvergeBenchmark", "Convergence", "Experiments", "FIX", "Gateway", "Plots",
    "ReadModel", "RialtoPeer", "Runtime", "Server", heap, nioHTTP1, nioWebSocket,
  ]
let laboratory: [Target.Dependency] =
  commands + [
    "Baselines", "CBenchmark", "EngineBenchmark", "Histories", "Laboratory", "Load", "Oracle", "PeerSystems",
    "ReferenceBook", "Scenarios", "Simulator",
  ]

let package = Package(
  name: "Rialto",
  // The library needs `InlineArray`. Only Linux is tested.
  platforms: [.macOS(.v26)],
  products: [
    .executable(name: "rialto", targets: ["rialto"]),
    // Simulations, benchmarks, injected faults: `rialto` hands it the commands that need it.
    .executable(name: "rialto-lab", targets: ["rialto-lab"]),
    // Trades with a node from another program: `import RialtoClient`.
    .library(name: "RialtoClient", targets: ["RialtoClient"]),
    // Runs a whole replica in another program: `import RialtoPeer`.
    .library(name: "RialtoPeer", targets: ["RialtoPeer"]),
    // The engine as a shared library for flash1-dev/matching-engine-benchmark.
    .library(name: "RialtoEngine", type: .dynamic, targets: ["EngineABI"]),
  ],
  dependencies: [
    .package(url: "https://github.com/apple/swift-nio", from: "2.101.0"),
    .package(url: "https://github.com/apple/swift-collections", from: "1.6.0"),
    .package(url: "https://github.com/apple/swift-argument-parser", from: "1.8.0"),
    .package(url: "https://github.com/apple/swift-log", from: "1.16.0"),
  ],
  // From the top down, as docs/internals/architecture.md draws them.
  targets: [
    // The command line
    .executableTarget(
      name: "rialto",
      dependencies: commands,
      path: "Sources/CommandLine/rialto",
      swiftSettings: commandSettings),
    .target(
      name: "Commands",
      dependencies: clusterCommands + [
        "CPage", "ConvergeBenchmark", "Convergence", "Experiments", "FIX", "Gateway", "Plots", "ReadModel",
        "RialtoPeer", "Runtime", "Server", heap, nioHTTP1, nioWebSocket,
      ],
      path: "Sources/CommandLine/Commands",
      swiftSettings: commandSettings),
    .target(
      name: "ConvergeBenchmark",
      dependencies: clusterCommands + [
        "Convergence", "Experiments", "Plots", "ReadModel", "Runtime", "Server", heap,
      ],
      path: "Sources/CommandLine/ConvergeBenchmark",
      swiftSettings: commandSettings),
    .target(
      name: "Experiments",
      dependencies: clusterCommands + ["Plots", "ReadModel", "Runtime", "Server"],
      path: "Sources/CommandLine/Experiments",
      swiftSettings: commandSettings),
    .target(
      name: "ClusterCommands",
      dependencies: commandSupport + [
        "Backups", "Exporting", "Grammar", "Measuring", "OperatorCommands", "ScenarioLanguage", "TraderCommands",
      ],
      path: "Sources/CommandLine/ClusterCommands",
      swiftSettings: commandSettings),
    .target(
      name: "OperatorCommands",
      dependencies: commandSupport + ["Backups", "Exporting", "Grammar", "TraderCommands"],
      path: "Sources/CommandLine/OperatorCommands",
      swiftSettings: commandSettings),
    .target(
      name: "TraderCommands",
      dependencies: commandSupport + ["Grammar"],
      path: "Sources/CommandLine/TraderCommands",
      swiftSettings: commandSettings),
    .target(
      name: "CommandSupport",
      dependencies: directories + ["CZip", "CZlib", "Flow", "Workloads", argumentParser],
      path: "Sources/CommandLine/CommandSupport",
      swiftSettings: commandSettings),

    // The node and the gateway
    .target(
      name: "RialtoPeer",
      dependencies: directories + ["Backups", "Exporting", "ReadModel", "Runtime", "Server"],
      path: "Sources/Node/RialtoPeer",
      swiftSettings: commandSettings),
    .target(
      name: "Directories",
      dependencies: client + replica + storage + [
        "Captures", "Formats", "Inspect", "Provisioning", "Reports", "StoredReplica", "Transport", logging,
      ],
      path: "Sources/Node/Directories",
      swiftSettings: commandSettings),
    .target(
      name: "Server",
      dependencies: client + replica + storage + [
        "Backups", "Captures", "Exporting", "Formats", "Inspect", "Provisioning", "ReadModel", "Runtime",
        "StoredReplica", "Transport", logging,
      ],
      path: "Sources/Node/Server"),
    .target(
      name: "Backups",
      dependencies: client + replica + storage + [
        "Captures", "Formats", "Inspect", "Provisioning", "StoredReplica", "Transport", logging,
      ],
      path: "Sources/Node/Backups",
      swiftSettings: commandSettings),
    .target(
      name: "Exporting",
      dependencies: client + storage + ["EventLog", "Formats", "Membership"],
      path: "Sources/Node/Exporting"),
    .target(
      name: "Provisioning",
      dependencies: client + storage + ["EventLog", "Formats", "Membership", "Transport", logging],
      path: "Sources/Node/Provisioning",
      swiftSettings: commandSettings),
    .target(
      name: "Gateway",
      dependencies: client + ["CPage", "FIX", "Formats", "Reports", "Resources", logging, nioHTTP1, nioWebSocket],
      path: "Sources/Gateway",
      exclude: ["Page"]),

    // Order flows and measurements
    .target(name: "Workloads", dependencies: client + ["Flow", "Formats"], path: "Sources/Flows/Workloads"),
    .target(
      name: "ScenarioLanguage",
      dependencies: orderBook + ["EventLog", "Flow", "Grammar", "Membership"],
      path: "Sources/Flows/ScenarioLanguage",
      swiftSettings: commandSettings),
    .target(name: "Flow", dependencies: orderBook, path: "Sources/Flows/Flow"),
    .target(
      name: "Convergence",
      dependencies: client + ["EventLog", "Gossip", "Measuring", "Membership", "Plots", "Resources", heap],
      path: "Sources/Measurement/Convergence"),
    .target(
      name: "Measuring",
      dependencies: ["CMemory", "Resources", deque, nioCore],
      path: "Sources/Measurement/Measuring"),
    .target(name: "Plots", path: "Sources/Measurement/Plots", swiftSettings: commandSettings),

    // A node's files
    .target(
      name: "Inspect",
      dependencies: orderBook + replica + storage + ["Captures", "Formats", "StoredReplica", deque],
      path: "Sources/Store/Inspect",
      swiftSettings: commandSettings),
    .target(
      name: "StoredReplica",
      dependencies: orderBook + replica + storage + [deque],
      path: "Sources/Store/StoredReplica",
      swiftSettings: commandSettings),
    .target(
      name: "Storage",
      dependencies: orderBook + ["CSQLite", "EventLog", "Journal", "Resources"],
      path: "Sources/Store/Storage"),

    // The client library
    .target(
      name: "Reports",
      dependencies: client + ["Formats", "Resources"],
      path: "Sources/Library/Reports",
      swiftSettings: commandSettings),
    .target(
      name: "RialtoClient",
      dependencies: orderBook + ["CTLS", "Wire", deque, nioCore, nioPosix],
      path: "Sources/Library/RialtoClient"),

    // Encodings and connections
    .target(
      name: "Transport",
      dependencies: primitives + ["CTLS", "Wire", nioCore, nioPosix],
      path: "Sources/Protocol/Transport"),
    .target(name: "Wire", dependencies: primitives + ["CTLS", nioCore], path: "Sources/Protocol/Wire"),
    .target(name: "FIX", dependencies: primitives + [deque], path: "Sources/Protocol/FIX"),
    .target(name: "Formats", dependencies: primitives, path: "Sources/Protocol/Formats"),
    .target(name: "Grammar", dependencies: orderBook, path: "Sources/Protocol/Grammar"),

    // The core. It is pure: no clock, thread, socket, file or unordered iteration.
    .target(name: "Runtime", dependencies: orderBook + replica + [deque], path: "Sources/Core/Runtime"),
    .target(
      name: "Replica",
      dependencies: orderBook + ["EventLog", "Gossip", "Membership", deque],
      path: "Sources/Core/Replica"),
    .target(name: "Gossip", dependencies: orderBook + ["EventLog", "Membership"], path: "Sources/Core/Gossip"),
    .target(name: "Membership", dependencies: orderBook + ["EventLog"], path: "Sources/Core/Membership"),
    .target(name: "Journal", dependencies: orderBook + ["EventLog"], path: "Sources/Core/Journal"),
    .target(name: "ReadModel", dependencies: orderBook + ["EventLog", deque], path: "Sources/Core/ReadModel"),
    .target(name: "Captures", dependencies: orderBook, path: "Sources/Core/Captures"),
    .target(name: "EventLog", dependencies: orderBook, path: "Sources/Core/EventLog"),
    .target(name: "OrderBook", dependencies: primitives + ["CMemory"], path: "Sources/Core/OrderBook"),
    .target(name: "Primitives", dependencies: ["CInet", "COpenSSL", "CSodium"], path: "Sources/Core/Primitives"),

    // The operating system and its libraries
    .target(name: "Resources", dependencies: ["CMemory"], path: "Sources/System/Resources"),
    .target(
      name: "CTLS",
      path: "Sources/System/CTLS",
      linkerSettings: [.linkedLibrary("ssl"), .linkedLibrary("crypto")]),
    .target(name: "CMemory", path: "Sources/System/CMemory"),
    .target(name: "CPage", path: "Sources/System/CPage"),
    .systemLibrary(name: "CInet", path: "Sources/System/CInet", providers: [.apt(["libc6-dev"])]),
    .systemLibrary(
      name: "COpenSSL",
      path: "Sources/System/COpenSSL",
      pkgConfig: "libcrypto",
      providers: [.apt(["libssl-dev"])]),
    .systemLibrary(
      name: "CSodium",
      path: "Sources/System/CSodium",
      pkgConfig: "libsodium",
      providers: [.apt(["libsodium-dev"])]),
    .systemLibrary(
      name: "CSQLite",
      path: "Sources/System/CSQLite",
      pkgConfig: "sqlite3",
      providers: [.apt(["libsqlite3-dev"])]),
    .systemLibrary(name: "CZip", path: "Sources/System/CZip", pkgConfig: "libzip", providers: [.apt(["libzip-dev"])]),
    .systemLibrary(name: "CZlib", path: "Sources/System/CZlib", pkgConfig: "zlib", providers: [.apt(["zlib1g-dev"])]),

    // The laboratory. Nothing from here on is compiled for `rialto`.
    .executableTarget(
      name: "rialto-lab",
      dependencies: laboratory,
      path: "Benchmarks/rialto-lab",
      swiftSettings: commandSettings),
    .target(
      name: "Laboratory",
      dependencies: commands + [
        "Baselines", "CBenchmark", "EngineBenchmark", "Histories", "Load", "Oracle", "PeerSystems", "ReferenceBook",
        "Scenarios", "Simulator",
      ],
      path: "Benchmarks/Laboratory",
      swiftSettings: testSettings),
    .target(
      name: "Baselines",
      dependencies: client + replica + simulator + ["Convergence", "Journal", "Measuring", "Plots", "Resources"],
      path: "Benchmarks/Baselines"),
    .target(
      name: "Load",
      dependencies: client + ["FIX", "Flow", "Formats", "Measuring", "PeerSystems", "Resources", "Workloads"],
      path: "Benchmarks/Load"),
    .target(
      name: "EngineBenchmark",
      dependencies: client + ["CBenchmark", "Flow", "Formats", "Measuring", "ReferenceBook", "Resources", "Workloads"],
      path: "Benchmarks/EngineBenchmark"),
    .target(
      name: "Histories",
      dependencies: orderBook + replica + storage + ["Captures", "Formats", "Inspect", "StoredReplica", deque],
      path: "Benchmarks/Histories"),
    .target(
      name: "PeerSystems",
      dependencies: ["CMemory", "Measuring", "Resources", deque, nioCore],
      path: "Benchmarks/PeerSystems"),
    .target(name: "EngineABI", dependencies: orderBook + ["CEngineABI"], path: "Benchmarks/EngineABI"),
    .target(
      name: "CBenchmark",
      path: "Benchmarks/CBenchmark",
      exclude: ["preload"],
      linkerSettings: [.linkedLibrary("ssl"), .linkedLibrary("crypto")]),
    .target(name: "CEngineABI", path: "Benchmarks/CEngineABI", exclude: ["engines.cpp"]),
    .target(name: "ReferenceBook", path: "Benchmarks/ReferenceBook"),
    .target(
      name: "Scenarios",
      dependencies: orderBook + replica + simulator + ["Flow", "Grammar", "Journal", "ScenarioLanguage", deque],
      path: "Sources/Simulation/Scenarios",
      swiftSettings: testSettings),
    .target(
      name: "Simulator",
      dependencies: orderBook + replica + ["Journal", "Oracle", "Runtime", deque, heap],
      path: "Sources/Simulation/Simulator"),
    .target(name: "Oracle", dependencies: orderBook, path: "Tests/Models/Oracle"),

    // Tests. Those without settings stay optimised, because their loops run for millions of steps.
    .testTarget(
      name: "BenchmarkTests",
      dependencies: laboratory + ["CEngineABI", "EngineABI", "TestSupport"],
      path: "Tests/Suites/BenchmarkTests",
      swiftSettings: testSettings),
    .testTarget(
      name: "ClusterTests",
      dependencies: commands + ["Histories", "TestSupport"],
      path: "Tests/Suites/ClusterTests",
      swiftSettings: testSettings),
    .testTarget(
      name: "CommandLineTests",
      dependencies: commands + ["TestSupport"],
      path: "Tests/Suites/CommandLineTests",
      swiftSettings: testSettings),
    .testTarget(
      name: "FuzzTests",
      dependencies: commands + ["TestSupport"],
      path: "Tests/Suites/FuzzTests",
      exclude: ["Allocations", "dictionary", "Main"],
      swiftSettings: testSettings),
    .testTarget(
      name: "InspectTests",
      dependencies: commands + ["Histories", "Oracle", "Simulator", "TestSupport"],
      path: "Tests/Suites/InspectTests",
      swiftSettings: testSettings),
    .testTarget(
      name: "GatewayTests",
      dependencies: client + [
        "CPage", "FIX", "Formats", "Gateway", "Reports", "Resources", "TestSupport", argumentParser, logging,
        nioEmbedded, nioHTTP1, nioWebSocket,
      ],
      path: "Tests/Suites/GatewayTests",
      swiftSettings: testSettings),
    .testTarget(
      name: "ClientTests",
      dependencies: client + ["TestSupport", argumentParser],
      path: "Tests/Suites/ClientTests",
      swiftSettings: testSettings),
    .testTarget(
      name: "StorageTests",
      dependencies: client + storage + ["EventLog", "TestSupport", argumentParser],
      path: "Tests/Suites/StorageTests",
      swiftSettings: testSettings),
    .testTarget(
      name: "SimulatorTests",
      dependencies: client + replica + simulator + [
        "Flow", "Grammar", "Journal", "ScenarioLanguage", "Scenarios", "TestSupport", argumentParser,
      ],
      path: "Tests/Suites/SimulatorTests",
      swiftSettings: testSettings),
    .testTarget(
      name: "ReplicaTests",
      dependencies: client + replica + storage + simulator + [
        "Captures", "Formats", "Inspect", "StoredReplica", "TestSupport", argumentParser,
      ],
      path: "Tests/Suites/ReplicaTests",
      swiftSettings: testSettings),
    .testTarget(
      name: "FIXTests",
      dependencies: client + ["FIX", "TestSupport", argumentParser],
      path: "Tests/Suites/FIXTests",
      swiftSettings: testSettings),
    .testTarget(
      name: "FlowTests",
      dependencies: client + ["Flow", "TestSupport", argumentParser],
      path: "Tests/Suites/FlowTests",
      swiftSettings: testSettings),
    .testTarget(
      name: "EventLogTests",
      dependencies: client + ["EventLog", "TestSupport", argumentParser],
      path: "Tests/Suites/EventLogTests",
      swiftSettings: testSettings),
    .testTarget(
      name: "PrimitivesTests",
      dependencies: client + ["TestSupport", argumentParser],
      path: "Tests/Suites/PrimitivesTests",
      swiftSettings: testSettings),
    .testTarget(
      name: "TidyTests",
      dependencies: client + ["TestSupport", argumentParser],
      path: "Tests/Suites/TidyTests"),
    .testTarget(
      name: "MembershipTests",
      dependencies: client + replica + simulator + ["Journal", "TestSupport", argumentParser],
      path: "Tests/Suites/MembershipTests"),
    .testTarget(
      name: "OrderBookTests",
      dependencies: client + ["Oracle", "TestSupport", argumentParser],
      path: "Tests/Suites/OrderBookTests"),
    .target(
      name: "TestSupport",
      dependencies: client + [argumentParser],
      path: "Tests/Suites/TestSupport",
      swiftSettings: testSettings),
  ],
  swiftLanguageModes: [.v6]
)
