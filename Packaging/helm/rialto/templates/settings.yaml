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
{{- if not .Values.existingSecret }}
{{- $secret := include "rialto.secretName" . }}
{{- $kept := lookup "v1" "Secret" .Release.Namespace $secret }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ $secret }}
  labels: {{- include "rialto.labels" (list . "node") | nindent 4 }}
  annotations:
    # The volumes outlive the release, too.
    helm.sh/resource-policy: keep
data:
  cluster-secret: {{ dig "data" "cluster-secret" (randAlphaNum 48 | b64enc) $kept }}
{{- end }}
