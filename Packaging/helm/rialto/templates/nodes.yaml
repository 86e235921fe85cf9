{{- $name := include "rialto.name" . -}}
{{- $node := list . "node" -}}
{{- $pod := include "rialto.nodePod" . -}}
{{- $podHash := fromYaml $pod | toJson | sha256sum -}}
{{- $running := lookup "apps/v1" "StatefulSet" .Release.Namespace $name -}}
{{- $restarts := and $running (ne $podHash (dig "metadata" "annotations" "rialto/pod-hash" "" $running)) -}}
{{- if and $restarts (ne (int .Values.forceRevision) .Release.Revision) }}
{{- include "rialto.checkRollout" (list . $running) }}
{{- end -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{- include "rialto.labels" $node | nindent 4 }}
  annotations: {rialto/pod-hash: {{ quote $podHash }}}
spec:
  serviceName: {{ $name }}-peers
  replicas: {{ int .Values.replicas }}
  # A node is ready only with a majority, so the first must not wait to be ready before the second starts.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "rialto.selector" $node | nindent 6 }}
  template: {{- nindent 4 $pod }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: {name: data}
      spec: {{- include "rialto.claim" . | nindent 8 }}
---
# Nodes find each other here, also before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-peers
  labels: {{- include "rialto.labels" $node | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "rialto.selector" $node | nindent 4 }}
  ports: [{name: native, port: 7001, targetPort: native}]
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: {{- include "rialto.labels" $node | nindent 4 }}
  annotations: {{ toJson .Values.node.service.annotations }}
spec:
  type: {{ .Values.node.service.type }}
  selector: {{- include "rialto.selector" $node | nindent 4 }}
  ports: [{name: native, port: {{ int .Values.node.service.port }}, targetPort: native}]
{{- if gt (int .Values.replicas) 2 }}
---
# One or two nodes can spare none, and a budget of none would block every drain.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  labels: {{- include "rialto.labels" $node | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "rialto.selector" $node | nindent 6 }}
{{- end }}
