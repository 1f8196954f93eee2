{{/* Names, labels and addresses. A "part" is node, dynamodb, backup or members. */}}

{{- define "gyre.name" -}}
{{ .Release.Name }}{{ if not (contains "gyre" .Release.Name) }}-gyre{{ end }}
{{- end }}

{{/* Takes (list $ PART). Selectors and volume claims cannot change, so these hold no version. */}}
{{- define "gyre.labels" -}}
app.kubernetes.io/name: gyre
app.kubernetes.io/instance: {{ (first .).Release.Name | quote }}
app.kubernetes.io/component: {{ last . }}
{{- end }}

{{/* Takes (list $ PART SUFFIX). It ends with the labels, so that the caller can add more. */}}
{{- define "gyre.metadata" -}}
name: {{ include "gyre.name" (first .) }}{{ last . }}
namespace: {{ (first .).Release.Namespace | quote }}
labels:
  {{- include "gyre.labels" (initial .) | nindent 2 }}
{{- end }}

{{/* The name of the headless service. A pod's name comes before it. */}}
{{- define "gyre.domain" -}}
{{ include "gyre.name" . }}-nodes.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{/* Takes (list $ NAME): all the ways to write that name of a service or pod, with commas. */}}
{{- define "gyre.spellings" -}}
{{- $long := printf "%s.%s" (last .) (first .).Release.Namespace -}}
{{ last . }},{{ $long }},{{ $long }}.svc,{{ $long }}.svc.{{ (first .).Values.clusterDomain }}
{{- end }}

{{/* Takes (list $ COUNT PORT): the addresses of up to COUNT pods, with commas. */}}
{{- define "gyre.addresses" -}}
{{- $root := first . }}
{{- range $i := until (int (min (index . 1) $root.Values.nodes)) -}}
{{ if $i }},{{ end }}{{ include "gyre.name" $root }}-{{ $i }}.{{ include "gyre.domain" $root }}:{{ last $ }}
{{- end }}
{{- end }}

{{- define "gyre.authority" -}}
{{ .Values.tls.authoritySecret | default (printf "%s-authority" (include "gyre.name" .)) }}
{{- end }}

{{/* Takes a dict like .Values.storage, and gives BYTES/CLASS for comparisons. Kubernetes stores 1.5Gi as 1536Mi. */}}
{{- define "gyre.volume" -}}
{{- $factors := dict "m" 1e-3 "" 1 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "P" 1e15 "Ki" 0x1p10 "Mi" 0x1p20 "Gi" 0x1p30 "Ti" 0x1p40 "Pi" 0x1p50 }}
{{- $number := regexFind "^[0-9.]+" .size }}
{{- printf "%.0f/%s" (mulf $number (get $factors (trimPrefix $number .size))) .className }}
{{- end }}
