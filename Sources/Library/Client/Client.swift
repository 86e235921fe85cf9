/// The library's former name. New programs write `import RialtoClient`, which is all that they need.
@_exported import RialtoClient

/// The former name of `MarketLevelChange`.
public typealias LevelChange = MarketLevelChange

/// The former name of `EntryState`.
public typealias UpdateState = EntryState
