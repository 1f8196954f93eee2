{{- $labels := include "gyre.labels" (list . "node") | fromYaml | toJson }}
apiVersion: v1
kind: Service
metadata:
  {{- include "gyre.metadata" (list . "node" "-nodes") | nindent 2 }}
spec:
  clusterIP: None
  # Nodes must find each other before they are ready, and while they wait for their turn to stop.
  publishNotReadyAddresses: true
  selector: {{ $labels }}
  ports:
    - {name: client, port: 7400}
    - {name: peer, port: 7401}
    - {name: http, port: 7402}
---
# Clients begin here, and then discover the nodes.
apiVersion: v1
kind: Service
metadata:
  {{- include "gyre.metadata" (list . "node" "") | nindent 2 }}
spec:
  selector: {{ $labels }}
  ports:
    - {name: client, port: 7400}
{{- if not .Values.tls.enabled }}
---
# Without TLS, whoever reaches a node may do everything. Policies add up, so your own can admit others.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "gyre.metadata" (list . "node" "") | nindent 2 }}
spec:
  podSelector:
    matchLabels: {{ omit (fromJson $labels) "app.kubernetes.io/component" | toJson }}
  policyTypes: [Ingress]
  ingress:
    - from: [{podSelector: {matchLabels: {{ $labels }}}}]
      ports: [{port: 7401}]
    - from: [{podSelector: {}}]
      ports: [{port: 7400}, {port: 7402}, {port: 8000}]
{{- end }}
