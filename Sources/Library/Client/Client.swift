/// The library's former name. New programs write `import RialtoClient`, which is all that they need.
@_exported import RialtoClient

/// `MarketLevelChange`, by its former name.
public typealias LevelChange = MarketLevelChange

/// `EntryState`, by its former name.
public typealias UpdateState = EntryState
