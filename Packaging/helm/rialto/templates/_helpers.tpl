{{/* Every object is named after the release. Pods give their names to members, and CronJobs have 52 characters. */}}
{{- define "rialto.name" -}}
{{- if gt (len .Release.Name) 28 }}{{ fail "the name of the release may have 28 characters at most" }}{{ end -}}
{{ .Release.Name }}
{{- end }}

{{- define "rialto.secretName" -}}
{{ .Values.existingSecret | default (printf "%s-cluster-secret" (include "rialto.name" .)) }}
{{- end }}

{{/* Takes (list $ COMPONENT). */}}
{{- define "rialto.selector" -}}
app.kubernetes.io/name: rialto
app.kubernetes.io/instance: {{ (first .).Release.Name | quote }}
app.kubernetes.io/component: {{ last . }}
{{- end }}

{{/* Takes (list $ COMPONENT). */}}
{{- define "rialto.labels" -}}
{{ include "rialto.selector" . }}
app.kubernetes.io/version: {{ (first .).Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ (first .).Release.Service }}
{{- end }}

{{/* The addresses of all nodes, with commas. */}}
{{- define "rialto.addresses" -}}
{{- $name := include "rialto.name" . -}}
{{- range $number := until (int .Values.replicas) -}}
{{ if $number }},{{ end }}{{ $name }}-{{ $number }}.{{ $name }}-peers:7001
{{- end -}}
{{- end }}

{{/* The service's port for FIX; empty if FIX is off. After `--reuse-values`, an older release has no defaults. */}}
{{- define "rialto.fixPort" -}}
{{- if (.Values.gateway.fix).enabled }}{{ .Values.gateway.fix.port | default 9878 | int }}{{ end -}}
{{- end }}

{{/* The fields that all pods share. Takes (list $ VALUES), where VALUES is node, gateway or jobs. */}}
{{- define "rialto.pod" -}}
{{- $values := (first .).Values -}}
automountServiceAccountToken: false
# The variables of services would begin with RIALTO_, like options.
enableServiceLinks: false
securityContext: {{ toJson $values.podSecurityContext }}
{{- with $values.image.pullSecrets }}
imagePullSecrets: {{ toJson . }}
{{- end }}
{{- range $field, $value := pick (last .) "priorityClassName" "nodeSelector" "tolerations" }}
{{- if $value }}
{{ $field }}: {{ toJson $value }}
{{- end }}
{{- end }}
{{- end }}

{{/* The fields that all containers share. Takes (list $ VALUES). */}}
{{- define "rialto.container" -}}
{{- $image := (first .).Values.image -}}
image: "{{ $image.repository }}:{{ $image.tag | default (first .).Chart.AppVersion }}"
imagePullPolicy: {{ $image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  readOnlyRootFilesystem: true
  allowPrivilegeEscalation: false
  capabilities: {drop: [ALL]}
resources: {{ toJson (last .).resources }}
{{- end }}

{{/*
Takes the seconds before a pod may be ready. The port `metrics` opens before a node reads its log or waits for its
peers, so no startup probe is needed.
*/}}
{{- define "rialto.probes" -}}
livenessProbe:
  httpGet: {path: /rialto/v1/live, port: metrics}
  periodSeconds: 10
  timeoutSeconds: 5
  failureThreshold: 6
readinessProbe:
  httpGet: {path: "/rialto/v1/ready?for=cancels", port: metrics}
  initialDelaySeconds: {{ int . }}
  periodSeconds: 2
  timeoutSeconds: 3
  failureThreshold: 2
{{- end }}

{{- define "rialto.secretVariable" -}}
{name: RIALTO_CLUSTER_SECRET, value: /etc/rialto/secret/cluster-secret}
{{- end }}

{{- define "rialto.mounts" -}}
- {name: secret, mountPath: /etc/rialto/secret, readOnly: true}
- {name: tmp, mountPath: /tmp}
{{- end }}

{{- define "rialto.volumes" -}}
- name: secret
  secret: {secretName: {{ include "rialto.secretName" . | quote }}, defaultMode: 288} # 0440
- name: tmp
  emptyDir: {}
{{- end }}

{{- define "rialto.claim" -}}
accessModes: [ReadWriteOnce]
resources: {requests: {storage: {{ .Values.node.storage.size | quote }}}}
{{- with .Values.node.storage.className }}
storageClassName: {{ quote . }}
{{- end }}
{{- end }}
