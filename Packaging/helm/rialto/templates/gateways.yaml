{{- $fixPort := include "rialto.fixPort" . -}}
{{- if and $fixPort (not .Values.gateway.enabled) }}
{{- fail "gateway.fix.enabled requires gateway.enabled: FIX needs TLS, and only gateways have a certificate" }}
{{- end }}
{{- if .Values.gateway.enabled -}}
{{- $name := printf "%s-gateway" (include "rialto.name" .) -}}
{{- $gateway := list . "gateway" -}}
{{- $values := .Values.gateway -}}
{{- if gt (int $values.minReplicas) (int $values.maxReplicas) }}
{{- fail "gateway.minReplicas is above gateway.maxReplicas" }}
{{- end }}
{{- if and $fixPort (eq (int $fixPort) (int $values.service.port)) }}
{{- fail "gateway.fix.port and gateway.service.port must differ" }}
{{- end }}
{{- $scales := lt (int $values.minReplicas) (int $values.maxReplicas) -}}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  labels: {{- include "rialto.labels" $gateway | nindent 4 }}
spec:
  {{- if not $scales }}
  replicas: {{ int $values.minReplicas }}
  {{- end }}
  strategy:
    rollingUpdate: {maxUnavailable: 0}
  selector:
    matchLabels: {{- include "rialto.selector" $gateway | nindent 6 }}
  template:
    metadata:
      labels: {{- include "rialto.selector" $gateway | nindent 8 }}
      {{- with $values.podAnnotations }}
      annotations: {{ toJson . }}
      {{- end }}
    spec:
      {{- include "rialto.pod" (list . $values) | nindent 6 }}
      terminationGracePeriodSeconds: {{ add $values.drainSeconds 25 }}
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{- include "rialto.selector" $gateway | nindent 14 }}
      containers:
        - name: gateway
          {{- include "rialto.container" (list . $values) | nindent 10 }}
          args:
            - gateway
            - --shuffle
            - --http=0.0.0.0:8443
            {{- if $fixPort }}
            - --fix=0.0.0.0:9878
            {{- end }}
            - --tls-cert=/etc/rialto/tls/tls.crt
            - --tls-key=/etc/rialto/tls/tls.key
            - --metrics=0.0.0.0:9090
            {{- range $values.args }}
            - {{ quote . }}
            {{- end }}
          env:
            - {name: RIALTO_TO, valueFrom: {configMapKeyRef: {name: {{ include "rialto.name" . }}, key: addresses}}}
            - {{ include "rialto.secretVariable" . }}
          ports:
            - {name: https, containerPort: 8443}
            {{- if $fixPort }}
            - {name: fix, containerPort: 9878}
            {{- end }}
            - {name: metrics, containerPort: 9090}
          {{- include "rialto.probes" 0 | nindent 10 }}
          lifecycle:
            preStop: {sleep: {seconds: {{ int $values.drainSeconds }}}}
          volumeMounts:
            - {name: tls, mountPath: /etc/rialto/tls, readOnly: true}
            {{- include "rialto.mounts" . | nindent 12 }}
      volumes:
        - name: tls
          secret: {secretName: {{ $values.tlsSecret | default (printf "%s-tls" $name) | quote }}, defaultMode: 288}
        {{- include "rialto.volumes" . | nindent 8 }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: {{- include "rialto.labels" $gateway | nindent 4 }}
  annotations: {{ toJson $values.service.annotations }}
spec:
  type: {{ $values.service.type }}
  sessionAffinity: {{ $values.service.sessionAffinity }}
  selector: {{- include "rialto.selector" $gateway | nindent 4 }}
  ports:
    - {name: https, port: {{ int $values.service.port }}, targetPort: https, appProtocol: https}
    {{- if $fixPort }}
    - {name: fix, port: {{ $fixPort }}, targetPort: fix}
    {{- end }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  labels: {{- include "rialto.labels" $gateway | nindent 4 }}
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {{- include "rialto.selector" $gateway | nindent 6 }}
{{- if $scales }}
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  name: {{ $name }}
  labels: {{- include "rialto.labels" $gateway | nindent 4 }}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: {{ $name }}}
  minReplicas: {{ int $values.minReplicas }}
  maxReplicas: {{ int $values.maxReplicas }}
  metrics:
    - type: Resource
      resource: {name: cpu, target: {type: Utilization, averageUtilization: {{ int $values.targetCPUPercent }}}}
{{- end }}
{{- end }}
