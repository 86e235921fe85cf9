// A peer is used through its client, so one import is enough.
@_exported import RialtoClient
