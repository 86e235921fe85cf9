// Nearly every command uses a directory or throws a `CommandError`, so one import is enough.
@_exported import Directories
