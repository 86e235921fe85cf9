{{- if and .Release.IsInstall (or .Values.restore.claim .Values.restore.path) -}}
{{- $name := include "rialto.name" . -}}
{{- $claim := required "restore.path needs restore.claim" .Values.restore.claim -}}
{{- $path := required "restore.claim needs restore.path" .Values.restore.path -}}
{{- range $number := until (int .Values.replicas) }}
{{- $volume := printf "data-%s-%d" $name $number }}
{{- if lookup "v1" "PersistentVolumeClaim" $.Release.Namespace $volume }}
{{- $advice := printf "delete it and any job %s-restore, or name another release" $name }}
{{- fail (printf "a restore needs new volumes, but %s exists: %s" $volume $advice) }}
{{- end }}
{{- end }}
# The first node's volume is filled once, before any node runs; the others join that node. An init container would
# restore again whenever this volume is lost, and so found a second cluster.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: data-{{ $name }}-0
  labels: {{- include "rialto.selector" (list . "node") | nindent 4 }}
  annotations:
    helm.sh/hook: pre-install
    helm.sh/hook-weight: "-1"
    # The default policy would delete an existing claim of this name.
    helm.sh/hook-delete-policy: hook-failed
spec: {{- include "rialto.claim" . | nindent 2 }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-restore
  labels: {{- include "rialto.labels" (list . "restore") | nindent 4 }}
  annotations:
    helm.sh/hook: pre-install
    # Kubernetes deletes no claim that a pod names, even a finished pod.
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-succeeded,hook-failed
spec:
  backoffLimit: 0
  template:
    metadata:
      labels: {{- include "rialto.selector" (list . "restore") | nindent 8 }}
    spec:
      {{- /* The volume may be tied to the machine of its first pod, so this pod goes where nodes go. */}}
      {{- include "rialto.pod" (list . .Values.node) | nindent 6 }}
      restartPolicy: Never
      containers:
        - name: restore
          {{- include "rialto.container" (list . .Values.node) | nindent 10 }}
          args: [restore, {{ printf "/source/%s" $path | quote }}, --data=/var/lib/rialto/node, --name={{ $name }}-0]
          volumeMounts:
            - {name: source, mountPath: /source, readOnly: true}
            - {name: data, mountPath: /var/lib/rialto}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - {name: source, persistentVolumeClaim: {claimName: {{ quote $claim }}, readOnly: true}}
        - {name: data, persistentVolumeClaim: {claimName: data-{{ $name }}-0}}
        - {name: tmp, emptyDir: {}}
{{- end }}
