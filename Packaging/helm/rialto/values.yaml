# Nodes. Any majority of them continues. Change the number with `helm upgrade`: that also changes the membership.
replicas: 3

# An upgrade is refused if it would stop a node while another is down. The upgrade to this revision is allowed anyway;
# the refusal names the number. So `--reuse-values` does not pass the permission on to later upgrades.
forceRevision: 0

image:
  # Push the image of Scripts/package to your registry, and name it here.
  repository: localhost/rialto
  # Empty means the chart's version of Rialto.
  tag: ""
  pullPolicy: IfNotPresent
  # Such as [{name: registry}].
  pullSecrets: []

# A Secret with the key `cluster-secret`, which admits nodes and has the scope admin. If you name none, the chart
# generates one, and keeps it through upgrades, rollbacks and `helm uninstall`.
existingSecret: ""

# Of all pods. On OpenShift, set the three ids to null.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}

node:
  # More options of `rialto node`, such as [--keep, 30d].
  args: []
  # A node fits its threads and caches to the limits, and refuses new orders near the memory limit. A CPU limit pauses
  # a busy node, and the others drop a writer that pauses for 50 ms: allow two cores or more.
  resources:
    requests: {cpu: 500m, memory: 1Gi}
    limits: {cpu: "2", memory: 1Gi}
  # Each node's volume. Kubernetes does not let you change these later. Volumes stay when you scale down or uninstall.
  storage:
    size: 20Gi
    # Empty means the default class. Every order waits for a sync, so choose a fast one.
    className: ""
  # `required` keeps nodes on separate machines; `preferred` lets them share one if there are too few.
  antiAffinity: preferred
  # A node's pod is not ready for this long after its start, which paces a rolling restart. Keep it above the time for
  # which your DNS caches an address.
  minReadySeconds: 30
  # For clients of the native protocol. It has the nodes that take orders, or at least cancels.
  service: {type: ClusterIP, port: 7001, annotations: {}}
  podAnnotations: {}
  priorityClassName: ""
  nodeSelector: {}
  tolerations: []

gateway:
  # HTTPS, WebSocket and the live page.
  enabled: true
  # A Secret of the type kubernetes.io/tls, such as cert-manager's. Gateways reload it. If you name none, the chart
  # generates a self-signed certificate for the service's names and `hostnames`, and keeps it like the cluster secret.
  # For a new one, delete its Secret and run `helm upgrade`.
  tlsSecret: ""
  hostnames: []
  # FIX 4.4 at this port of the gateways' service. It always uses TLS, with the same certificate.
  fix: {enabled: false, port: 9878}
  # More options of `rialto gateway`, such as [--http-origin, "https://example.org"].
  args: []
  resources:
    requests: {cpu: 250m, memory: 256Mi}
    limits: {cpu: "2", memory: 512Mi}
  # The autoscaler needs a metrics server, and is left out if both numbers are equal. The percentage is of the request.
  minReplicas: 2
  maxReplicas: 10
  targetCPUPercent: 200
  # A stopping gateway keeps serving for this long, until load balancers have removed it.
  drainSeconds: 5
  # An order book's stream and snapshot must come from one node, so each client address stays with one gateway.
  service: {type: ClusterIP, port: 443, sessionAffinity: ClientIP, annotations: {}}
  podAnnotations: {}
  priorityClassName: ""
  nodeSelector: {}
  tolerations: []

# Creates a PodMonitor of the Prometheus operator for the port `metrics` of nodes and gateways.
podMonitor:
  enabled: false
  labels: {}

backup:
  # A PersistentVolumeClaim of yours, best on other storage than the nodes'. Without one there are no backups.
  claim: ""
  # Each schedule is a CronJob that replaces NAME.rialto there. Add schedules to keep more files; null removes one.
  schedules:
    daily: "0 3 * * *"
    weekly: "0 15 * * 0"
  # A backup that takes longer, with its check and retries, is stopped, so that the next one can start.
  deadlineSeconds: 21600

# `helm install` founds the cluster from this backup, or from a surviving node's volume. Upgrades ignore these values.
# Add `--timeout 6h`: by default Helm gives up after five minutes.
restore:
  claim: ""
  # Such as daily.rialto; on a node's volume, `node`.
  path: ""

# Of the pods that back up and scale down.
jobs:
  resources:
    requests: {cpu: 100m, memory: 256Mi}
    limits: {memory: 1Gi}
  nodeSelector: {}
  tolerations: []
