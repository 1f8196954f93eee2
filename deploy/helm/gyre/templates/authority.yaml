{{- if and .Values.tls.enabled (not .Values.tls.authoritySecret) }}
apiVersion: v1
kind: Secret
metadata:
  {{- include "gyre.metadata" (list . "node" "-authority") | nindent 2 }}
  annotations:
    # The applications' certificates must still work after a new installation on the old volumes.
    helm.sh/resource-policy: keep
type: kubernetes.io/tls
data:
  {{- with lookup "v1" "Secret" .Release.Namespace (include "gyre.authority" .) }}
  {{- toYaml .data | nindent 2 }}
  {{- else }}
  {{- $authority := genCA "gyre authority" 3650 }}
  tls.crt: {{ b64enc $authority.Cert }}
  tls.key: {{ b64enc $authority.Key }}
  {{- end }}
{{- end }}
