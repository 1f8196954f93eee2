{{- if .Values.monitoring.enabled }}
{{- range $part := .Values.dynamodb.enabled | ternary (list "node" "dynamodb") (list "node") }}
{{- $suffix := eq $part "node" | ternary "" "-dynamodb" }}
{{- $job := printf "%s/%s%s" $.Release.Namespace (include "gyre.name" $) $suffix }}
{{- $metadata := include "gyre.metadata" (list $ $part $suffix) | fromYaml }}
{{- $_ := merge $metadata.labels $.Values.monitoring.labels }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata: {{ toJson $metadata }}
spec:
  selector:
    matchLabels:
      {{- include "gyre.labels" (list $ $part) | nindent 6 }}
  podMetricsEndpoints:
    - port: http
      {{- if and $suffix (or $.Values.tls.enabled $.Values.dynamodb.httpsSecret) }}
      # Prometheus connects to the pod's address, which no certificate names. It sends no secret.
      scheme: https
      tlsConfig: {insecureSkipVerify: true}
      {{- end }}
      relabelings:
        - {action: replace, targetLabel: job, replacement: {{ quote $job }}}
        - {action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name]}
---
# The alerts of deploy/prometheus. Each metric is limited to this release, or two releases would both raise an alert.
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata: {{ toJson $metadata }}
spec:
  {{- $alerts := $.Files.Get (printf "alerts/%s.yaml" $part) | fromYaml }}
  {{- $match := printf "job=%q" $job }}
  {{- range $alerts.groups }}
  {{- range .rules }}
  {{- $expr := regexReplaceAll `job="[^"]*"` .expr $match }}
  {{- $expr = regexReplaceAll `\bgyre_\w+` $expr (printf "${0}{%s}" $match) | replace "}{" "," }}
  {{- $_ := set . "expr" $expr }}
  {{- end }}
  {{- end }}
  {{- toYaml $alerts | nindent 2 }}
{{- end }}
{{- end }}
