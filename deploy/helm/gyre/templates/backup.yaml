{{- if .Values.backup.enabled }}
{{- $backup := .Values.backup }}
apiVersion: batch/v1
kind: CronJob
metadata:
  {{- include "gyre.metadata" (list . "backup" "-backup") | nindent 2 }}
spec:
  schedule: {{ quote $backup.schedule }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      # A second attempt resumes the first.
      backoffLimit: 2
      template:
        metadata:
          {{- include "gyre.podMetadata" (list . "backup") | nindent 10 }}
        spec:
          {{- include "gyre.pod" . | nindent 10 }}
          restartPolicy: Never
          initContainers:
            {{- $user := print (include "gyre.name" .) "-backup" }}
            {{- include "gyre.issuer" (list . $backup.resources "backup" $user "") | nindent 12 }}
          containers:
            - name: backup
              {{- include "gyre.container" . | nindent 14 }}
                {{- if $backup.volumeClaim }}
                - {name: backups, mountPath: /var/backups}
                {{- end }}
                {{- if $backup.passphraseSecret }}
                - {name: passphrase, mountPath: /run/passphrase, readOnly: true}
                {{- end }}
              resources: {{ toJson $backup.resources }}
              {{- $repository := $backup.s3 | default "/var/backups/repository" }}
              command: {{ concat (list "gyre" "cluster" "backup" $repository) $backup.flags | toJson }}
              env:
                {{- include "gyre.connection" (list . (include "gyre.addresses" (list . 3 7400))) | nindent 16 }}
                - {name: HOME, value: /tmp}
                {{- if $backup.passphraseSecret }}
                - {name: GYRE_PASSPHRASE_FILE, value: /run/passphrase/passphrase}
                {{- end }}
              {{- with $backup.environmentSecret }}
              envFrom:
                - secretRef: {name: {{ quote . }}}
              {{- end }}
          volumes:
            {{- include "gyre.volumes" . | nindent 12 }}
            {{- with $backup.volumeClaim }}
            - {name: backups, persistentVolumeClaim: {claimName: {{ quote . }}}}
            {{- end }}
            {{- with $backup.passphraseSecret }}
            - {name: passphrase, secret: {secretName: {{ quote . }}, defaultMode: 0440}}
            {{- end }}
{{- end }}
