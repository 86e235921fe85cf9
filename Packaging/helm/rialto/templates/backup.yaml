{{- if .Values.backup.claim }}
{{- range $slot, $schedule := .Values.backup.schedules }}
{{- if $schedule }}
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ include "rialto.name" $ }}-backup-{{ $slot }}
  labels: {{- include "rialto.labels" (list $ "backup") | nindent 4 }}
spec:
  schedule: {{ quote $schedule }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 3
      # A stuck job would forbid all later ones. After `--reuse-values`, an older release has no default.
      activeDeadlineSeconds: {{ $.Values.backup.deadlineSeconds | default 21600 | int }}
      template:
        metadata:
          labels: {{- include "rialto.selector" (list $ "backup") | nindent 12 }}
        spec:
          {{- include "rialto.pod" (list $ $.Values.jobs) | nindent 10 }}
          restartPolicy: Never
          containers:
            - name: backup
              {{- include "rialto.container" (list $ $.Values.jobs) | nindent 14 }}
              args: [backup, /backups/{{ $slot }}.rialto, --force, --verify, "--to={{ include "rialto.addresses" $ }}"]
              env:
                - {{ include "rialto.secretVariable" $ }}
                # The check unpacks the backup, which may not fit on the machine's own disk.
                - {name: TMPDIR, value: /backups}
              volumeMounts:
                - {name: backups, mountPath: /backups}
                {{- include "rialto.mounts" $ | nindent 16 }}
          volumes:
            - {name: backups, persistentVolumeClaim: {claimName: {{ quote $.Values.backup.claim }}}}
            {{- include "rialto.volumes" $ | nindent 12 }}
{{- end }}
{{- end }}
{{- end }}
