// Nearly every command prints JSON.
@_exported import Formats
