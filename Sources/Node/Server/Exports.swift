// A node is configured with this module's types, so one import is enough.
@_exported import Provisioning
