{{- if .Values.dynamodb.enabled }}
{{- $gateway := .Values.dynamodb }}
{{- $name := include "gyre.name" . }}
{{- $labels := include "gyre.labels" (list . "dynamodb") | fromYaml | toJson }}
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "gyre.metadata" (list . "dynamodb" "-dynamodb") | nindent 2 }}
spec:
  replicas: {{ int $gateway.replicas }}
  selector:
    matchLabels: {{ $labels }}
  template:
    metadata:
      {{- include "gyre.podMetadata" (list . "dynamodb") | nindent 6 }}
    spec:
      {{- include "gyre.pod" . | nindent 6 }}
      initContainers:
        {{- $hosts := print (include "gyre.spellings" (list . (print $name "-dynamodb"))) ",localhost,127.0.0.1" }}
        {{- include "gyre.issuer" (list . $gateway.resources "gateway" "gyre-dynamodb" $hosts) | nindent 8 }}
      containers:
        - name: gateway
          {{- include "gyre.container" . | nindent 10 }}
            {{- if $gateway.accessKeysSecret }}
            - {name: keys, mountPath: /run/keys, readOnly: true}
            {{- end }}
            {{- if $gateway.httpsSecret }}
            - {name: https, mountPath: /run/https, readOnly: true}
            {{- end }}
          resources: {{ toJson $gateway.resources }}
          command:
            - gyre-dynamodb
            - --listen=0.0.0.0:8000
            - --endpoints={{ include "gyre.addresses" (list . 3 7400) }}
            {{- if .Values.tls.enabled }}
            - --ca=/run/gyre/tls/ca.pem
            - --cert=/run/gyre/tls/user.pem
            - --key=/run/gyre/tls/user-key.pem
            {{- else }}
            - --allow-insecure
            {{- end }}
            {{- if $gateway.httpsSecret }}
            - --https-cert=/run/https/tls.crt
            - --https-key=/run/https/tls.key
            {{- else if .Values.tls.enabled }}
            - --https-cert=/run/gyre/tls/user.pem
            - --https-key=/run/gyre/tls/user-key.pem
            {{- end }}
            {{- if $gateway.accessKeysSecret }}
            - --access-keys=/run/keys/access-keys
            {{- end }}
            - --stream-shard-seconds={{ int $gateway.streamShardSeconds }}
            {{- range $gateway.flags }}
            - {{ quote . }}
            {{- end }}
          ports:
            - {name: http, containerPort: 8000}
          # The service goes on sending connections for a moment after the pod was told to end.
          lifecycle:
            preStop:
              exec: {command: [sleep, "5"]}
          readinessProbe:
            httpGet: {path: /, port: http, scheme: HTTP{{ if or .Values.tls.enabled $gateway.httpsSecret }}S{{ end }}}
            periodSeconds: 5
            timeoutSeconds: 5
      volumes:
        {{- include "gyre.volumes" . | nindent 8 }}
        {{- with $gateway.accessKeysSecret }}
        - {name: keys, secret: {secretName: {{ quote . }}}}
        {{- end }}
        {{- with $gateway.httpsSecret }}
        - {name: https, secret: {secretName: {{ quote . }}}}
        {{- end }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "gyre.metadata" (list . "dynamodb" "-dynamodb") | nindent 2 }}
spec:
  selector: {{ $labels }}
  ports:
    - {name: dynamodb, port: 8000}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "gyre.metadata" (list . "dynamodb" "-dynamodb") | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{ $labels }}
{{- end }}
