{{- /*
Takes (list $ COMPONENT NAME TYPE DATA); DATA is used only if the Secret does not exist.

A hook creates the Secret, because a rollback would bring back the data in a manifest. The chart 0.3.0 has its Secrets
in the manifest, so an upgrade from it deletes those without the policy `keep`. The hook replaces such a Secret by a
copy with that policy.
*/}}
{{- define "rialto.generatedSecret" }}
{{- $name := index . 2 }}
{{- $found := lookup "v1" "Secret" (first .).Release.Namespace $name }}
{{- $annotations := dig "metadata" "annotations" (dict) $found }}
{{- if ne (get $annotations "helm.sh/resource-policy") "keep" }}
{{- $hook := dict "helm.sh/hook" "pre-install,pre-upgrade" "helm.sh/hook-weight" "-2" }}
{{- $labels := include "rialto.labels" (slice . 0 2) | fromYaml }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  labels: {{ dig "metadata" "labels" (dict) $found | merge $labels | toJson }}
  annotations: {{ merge $hook (dict "helm.sh/resource-policy" "keep") $annotations | toJson }}
type: {{ $found.type | default (index . 3) }}
data: {{ $found.data | default (last .) | toJson }}
{{- end }}
{{- end }}

{{- if not .Values.existingSecret }}
{{- $data := dict "cluster-secret" (randAlphaNum 48 | b64enc) }}
{{- include "rialto.generatedSecret" (list . "node" (include "rialto.secretName" .) "Opaque" $data) }}
{{- end }}

{{- if and .Values.gateway.enabled (not .Values.gateway.tlsSecret) }}
{{- $name := printf "%s-gateway" (include "rialto.name" .) }}
{{- $inNamespace := printf "%s.%s" $name .Release.Namespace }}
{{- $service := printf "%s.svc" $inNamespace }}
{{- $hosts := list $name $inNamespace $service (printf "%s.cluster.local" $service) "localhost" }}
{{- $certificate := genSelfSignedCert $name nil (concat $hosts .Values.gateway.hostnames) 3650 }}
{{- $data := dict "tls.crt" (b64enc $certificate.Cert) "tls.key" (b64enc $certificate.Key) }}
{{- include "rialto.generatedSecret" (list . "gateway" (printf "%s-tls" $name) "kubernetes.io/tls" $data) }}
{{- end }}
