{{- if .Values.zoneLabel }}
{{- $role := printf "%s:%s:find-zone" .Release.Namespace (include "gyre.name" .) }}
# Lets the init container find-zone read its host's labels. No other container gets the token.
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "gyre.metadata" (list . "node" "") | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ quote $role }}
rules:
  - {apiGroups: [""], resources: [nodes], verbs: [get]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ quote $role }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: {{ quote $role }}}
subjects:
  - {kind: ServiceAccount, name: {{ include "gyre.name" . }}, namespace: {{ quote .Release.Namespace }}}
{{- end }}
