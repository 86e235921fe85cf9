{{/* The template of the nodes' pods. Any change restarts them. */}}
{{- define "rialto.nodePod" -}}
{{- $name := include "rialto.name" . -}}
{{- $node := list . "node" -}}
metadata:
  labels: {{- include "rialto.selector" $node | nindent 4 }}
  {{- with .Values.node.podAnnotations }}
  annotations: {{ toJson . }}
  {{- end }}
spec:
  {{- include "rialto.pod" (list . .Values.node) | nindent 2 }}
  affinity:
    podAntiAffinity:
      {{- $nodes := dict "matchLabels" (include "rialto.selector" $node | fromYaml) }}
      {{- $term := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" $nodes }}
      {{- if eq .Values.node.antiAffinity "required" }}
      requiredDuringSchedulingIgnoredDuringExecution: [{{ toJson $term }}]
      {{- else }}
      preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100, podAffinityTerm: {{ toJson $term }}}]
      {{- end }}
  topologySpreadConstraints:
    - topologyKey: topology.kubernetes.io/zone
      maxSkew: 1
      whenUnsatisfiable: ScheduleAnyway
      labelSelector: {{ toJson $nodes }}
  containers:
    - name: node
      {{- include "rialto.container" (list . .Values.node) | nindent 6 }}
      args:
        - node
        - --name=$(POD_NAME)
        - --peer={{ $name }}-peers
        - --metrics=0.0.0.0:9090
        # A node that was scaled away waits until its pod is deleted. A later pod on its volume joins again.
        - --linger
        - --rejoin
        {{- range .Values.node.args }}
        - {{ quote . }}
        {{- end }}
      env:
        - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
        - {name: RIALTO_EXPECT, valueFrom: {configMapKeyRef: {name: {{ $name }}, key: expect}}}
        - {name: RIALTO_DATA, value: /var/lib/rialto/node}
        - {{ include "rialto.secretVariable" . }}
      ports:
        - {name: native, containerPort: 7001}
        - {name: metrics, containerPort: 9090}
      {{- include "rialto.probes" .Values.node.minReadySeconds | nindent 6 }}
      volumeMounts:
        - {name: data, mountPath: /var/lib/rialto}
        {{- include "rialto.mounts" . | nindent 8 }}
  volumes: {{- include "rialto.volumes" . | nindent 4 }}
{{- end }}

{{/*
Fails if a rollout would stop a running node while another is down. A rollout begins at the highest number, and ignores
the pods below. Takes (list $ STATEFULSET), where STATEFULSET is the one that runs.
*/}}
{{- define "rialto.checkRollout" -}}
{{- $release := (first .).Release }}
{{- $down := list }}
{{- range $number := min (last .).spec.replicas (first .).Values.replicas | int | until }}
  {{- $name := printf "%s-%d" $release.Name $number }}
  {{- $pod := lookup "v1" "Pod" $release.Namespace $name }}
  {{- $isReady := false }}
  {{- range dig "status" "conditions" (list) $pod }}
    {{- if and (eq .type "Ready") (eq .status "True") }}{{ $isReady = not $pod.metadata.deletionTimestamp }}{{ end }}
  {{- end }}
  {{- if not $isReady }}
    {{- $down = append $down $name }}
  {{- else if $down }}
    {{- $fault := printf "not ready: %s. This upgrade would stop %s too, which can stop" (join ", " $down) $name }}
    {{- $advice := printf "Wait until all nodes are ready, or add --set forceRevision=%d" $release.Revision }}
    {{- fail (printf "%s trading. %s" $fault $advice) }}
  {{- end }}
{{- end }}
{{- end }}
