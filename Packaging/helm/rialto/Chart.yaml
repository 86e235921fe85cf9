apiVersion: v2
name: rialto
description: A secure cluster of Rialto, a peer-to-peer order book, with HTTPS gateways
type: application
version: 0.8.0
appVersion: 0.8.0
kubeVersion: ">=1.30.0-0"

# Choices that concern several templates:
# - Members leave in a hook before the upgrade. Afterwards the rest may be no quorum, and a `preStop` hook cannot tell
#   scaling from a restart. `rialto leave --from` states the result, so it is idempotent and also serves a rollback.
# - Volumes stay after scaling down. With `whenScaled: Delete`, `kubectl scale --replicas=0` would delete all data.
# - `node.minReadySeconds` delays the readiness probe, so that a rollout does not replace all addresses that DNS still
#   caches. Before Kubernetes 1.34, a StatefulSet's own `minReadySeconds` does not slow down a `Parallel` rollout.
# - The liveness probe asks for no quorum, because a restart would not bring one back.
# - A scheduled backup overwrites one file, so no program has to delete old ones.
