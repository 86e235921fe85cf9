{{- $name := include "rialto.name" . -}}
{{- $node := list . "node" -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{- include "rialto.labels" $node | nindent 4 }}
spec:
  serviceName: {{ $name }}-peers
  replicas: {{ int .Values.replicas }}
  # A node is ready only with a majority, so the first must not wait to be ready before the second starts.
  podManagementPolicy: Parallel
  minReadySeconds: {{ int .Values.node.minReadySeconds }}
  selector:
    matchLabels: {{- include "rialto.selector" $node | nindent 6 }}
  template:
    metadata:
      labels: {{- include "rialto.selector" $node | nindent 8 }}
      {{- with .Values.node.podAnnotations }}
      annotations: {{ toJson . }}
      {{- end }}
    spec:
      {{- include "rialto.pod" (list . .Values.node) | nindent 6 }}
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
          {{- include "rialto.container" (list . .Values.node) | nindent 10 }}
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
          {{- include "rialto.probes" . | nindent 10 }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/rialto}
            {{- include "rialto.mounts" . | nindent 12 }}
      volumes: {{- include "rialto.volumes" . | nindent 8 }}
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
