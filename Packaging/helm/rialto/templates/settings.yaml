{{- $name := include "rialto.name" . -}}
# Values that depend on the number of nodes. Pods read them when they start, so scaling restarts none.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  labels: {{- include "rialto.labels" (list . "node") | nindent 4 }}
data:
  expect: {{ int .Values.replicas | quote }}
  addresses: {{ include "rialto.addresses" . | quote }}
