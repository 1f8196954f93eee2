{{/* What the pods of all parts share. */}}

{{/* Takes (list $ PART). */}}
{{- define "gyre.podMetadata" -}}
labels:
  {{- include "gyre.labels" . | nindent 2 }}
annotations: {{ toJson (first .).Values.podAnnotations }}
{{- end }}

{{- define "gyre.pod" -}}
automountServiceAccountToken: false
enableServiceLinks: false
securityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
{{- range $field := list "nodeSelector" "tolerations" "priorityClassName" }}
{{- with get $.Values $field }}
{{ $field }}: {{ toJson . }}
{{- end }}
{{- end }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- end }}

{{/* It ends with the mounts, so that the caller can add more. */}}
{{- define "gyre.container" -}}
image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
imagePullPolicy: {{ .Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
volumeMounts:
  - {name: run, mountPath: /run/gyre}
  - {name: tmp, mountPath: /tmp}
{{- end }}

{{- define "gyre.volumes" -}}
- {name: run, emptyDir: {medium: Memory}}
- {name: tmp, emptyDir: {}}
{{- if .Values.tls.enabled }}
- {name: authority, secret: {secretName: {{ include "gyre.authority" . | quote }}}}
{{- end }}
{{- end }}

{{/*
Takes (list $ SCRIPT ARGUMENT...): a command that runs that file of scripts/. It holds the script's text, because
a hook would see a ConfigMap of the revision before.
*/}}
{{- define "gyre.script" -}}
{{ concat (list "bash" "-c" ((first .).Files.Get (print "scripts/" (index . 1)))) (rest .) | toYaml }}
{{- end }}

{{/*
Takes (list $ RESOURCES ROLE NAME HOSTS): the init container that issues certificates. With the resources of the
main container, it changes neither what the pod reserves nor its class of service.
*/}}
{{- define "gyre.issuer" -}}
{{- $root := first . }}
{{- if $root.Values.tls.enabled -}}
- name: issue
  {{- include "gyre.container" $root | nindent 2 }}
    - {name: authority, mountPath: /run/authority, readOnly: true}
    {{- if eq (index . 2) "node" }}
    - {name: data, mountPath: /var/lib/gyre}
    {{- end }}
  resources: {{ toJson (index . 1) }}
  env:
    - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
    - {name: DAYS, value: "{{ int $root.Values.tls.days }}"}
  command:
    {{- $hosts := last . | splitList "," | compact }}
    {{- include "gyre.script" (concat (list $root "issue") (slice . 2 4) $hosts) | nindent 4 }}
{{- end }}
{{- end }}

{{/* Takes (list $ ENDPOINTS): the variables by which gyre connects. */}}
{{- define "gyre.connection" -}}
- {name: GYRE_ENDPOINTS, value: {{ last . | quote }}}
{{- if (first .).Values.tls.enabled }}
- {name: GYRE_CA, value: /run/gyre/tls/ca.pem}
- {name: GYRE_CERT, value: /run/gyre/tls/user.pem}
- {name: GYRE_KEY, value: /run/gyre/tls/user-key.pem}
{{- end }}
{{- end }}

{{/*
The user's settings, as variables. Unlike a ConfigMap, those reach a pod only when it is its turn. The gateway's
permission is always there, so that switching the gateway on restarts no node.
*/}}
{{- define "gyre.settings" -}}
{{- $all := dict "log_format" "json" }}
{{- range $section, $settings := .Values.settings }}
{{- range $name, $value := $settings }}
{{- $_ := set $all (print $section "_" $name) $value }}
{{- end }}
{{- end }}
{{- with .Values.region }}
{{- $_ := set $all "node_region" . }}
{{- end }}
{{- if .Values.tls.enabled }}
{{- $given := toStrings ($all.security_permissions | default list) }}
{{- $_ := set $all "security_permissions" (append $given "gyre-dynamodb dynamodb* read+write+delete+scan+manage") }}
{{- else }}
{{- $_ := set $all "security_allow_insecure" true }}
{{- end }}
{{- range $name, $value := $all }}
- name: GYRE_{{ upper $name }}
  {{- /* Helm reads numbers as floats, and would print 1e+06. */}}
  value: {{ kindIs "float64" $value | ternary (toJson $value) (join "," $value) | quote }}
{{- end }}
{{- end }}
