{{- $name := include "rialto.name" . -}}
{{- $running := lookup "apps/v1" "StatefulSet" .Release.Namespace $name -}}
{{- $shrinks := gt (int (dig "spec" "replicas" 0 $running)) (int .Values.replicas) -}}
# Members leave before their pods go, so the rest keep a majority however few they are. An upgrade that keeps all pods
# skips this: it may be the one that repairs a stopped cluster. A rollback cannot know from how many pods it starts.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-scale-down
  labels: {{- include "rialto.labels" (list . "scale-down") | nindent 4 }}
  annotations:
    helm.sh/hook: pre-rollback{{ if $shrinks }},pre-upgrade{{ end }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 2
  # Below Helm's five minutes: a job that starts after Helm has given up would remove members whose pods stay.
  activeDeadlineSeconds: 240
  template:
    metadata:
      labels: {{- include "rialto.selector" (list . "scale-down") | nindent 8 }}
    spec:
      {{- include "rialto.pod" (list . .Values.jobs) | nindent 6 }}
      restartPolicy: Never
      containers:
        - name: leave
          {{- include "rialto.container" (list . .Values.jobs) | nindent 10 }}
          args: [leave, "--from={{ $name }}-{{ int .Values.replicas }}", "--to={{ include "rialto.addresses" . }}"]
          env: [{{ include "rialto.secretVariable" . }}]
          volumeMounts: {{- include "rialto.mounts" . | nindent 12 }}
      volumes: {{- include "rialto.volumes" . | nindent 8 }}
