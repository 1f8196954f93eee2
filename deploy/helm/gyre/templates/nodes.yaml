{{- $name := include "gyre.name" . }}
{{- $domain := include "gyre.domain" . }}
{{- $labels := include "gyre.labels" (list . "node") | fromYaml | toJson }}
# What depends on the number of nodes stands here, because a change of the pods' template would restart them all.
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "gyre.metadata" (list . "node" "") | nindent 2 }}
data:
  nodes: "{{ int .Values.nodes }}"
  tls: "{{ .Values.tls.enabled }}"
  volume: {{ include "gyre.volume" .Values.storage | quote }}
  # A cluster forms only of exactly so many empty nodes. So a few new pods cannot form a second one.
  bootstrap-expect: "{{ if .Values.join }}64{{ else }}{{ min .Values.nodes 64 }}{{ end }}"
  seeds: {{ join "," .Values.join | default (include "gyre.addresses" (list . 3 7401)) | quote }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "gyre.metadata" (list . "node" "") | nindent 2 }}
spec:
  serviceName: {{ $name }}-nodes
  replicas: {{ int .Values.nodes }}
  # No node is ready before the cluster has formed, so all must start at once.
  podManagementPolicy: Parallel
  persistentVolumeClaimRetentionPolicy: {whenDeleted: Retain, whenScaled: Retain}
  selector:
    matchLabels: {{ $labels }}
  template:
    metadata:
      {{- include "gyre.podMetadata" (list . "node") | nindent 6 }}
    spec:
      {{- include "gyre.pod" . | nindent 6 }}
      terminationGracePeriodSeconds: {{ int .Values.stop.waitSeconds }}
      {{- if .Values.zoneLabel }}
      serviceAccountName: {{ $name }}
      {{- end }}
      {{- if .Values.onePerHost }}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector: {matchLabels: {{ $labels }}}
      {{- end }}
      topologySpreadConstraints:
        - topologyKey: {{ .Values.zoneLabel | default "kubernetes.io/hostname" | quote }}
          maxSkew: 1
          whenUnsatisfiable: {{ if .Values.zoneLabel }}DoNotSchedule{{ else }}ScheduleAnyway{{ end }}
          nodeTaintsPolicy: Honor
          labelSelector: {matchLabels: {{ $labels }}}
      initContainers:
        {{- $pod := include "gyre.spellings" (list . (printf "$(POD).%s-nodes" $name)) }}
        {{- $hosts := print $pod "," (include "gyre.spellings" (list . $name)) ",localhost,127.0.0.1" }}
        {{- include "gyre.issuer" (list . .Values.resources "node" "$(POD)" $hosts) | nindent 8 }}
        {{- if .Values.zoneLabel }}
        - name: find-zone
          {{- include "gyre.container" . | nindent 10 }}
            - {name: api, mountPath: /run/api, readOnly: true}
          resources: {{ toJson .Values.resources }}
          env:
            - {name: HOST, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
          command:
            {{- include "gyre.script" (list . "find-zone" "$(HOST)" .Values.zoneLabel) | nindent 12 }}
        {{- end }}
      containers:
        - name: gyred
          {{- include "gyre.container" . | nindent 10 }}
            - {name: data, mountPath: /var/lib/gyre}
          resources: {{ toJson .Values.resources }}
          command:
            {{- include "gyre.script" (list . "start") | nindent 12 }}
          env:
            - {name: HOST, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
            - {name: GYRE_NODE_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            # Hosts in two Kubernetes clusters may have the same name.
            - {name: GYRE_NODE_MACHINE, value: "$(HOST){{ if .Values.join }}.{{ .Values.region }}{{ end }}"}
            - {name: GYRE_NODE_DATA_DIR, value: /var/lib/gyre/node}
            - {name: GYRE_NODE_RESET_AFTER_REMOVAL, value: "true"}
            - {name: GYRE_LISTEN_CLIENT, value: "0.0.0.0:7400"}
            - {name: GYRE_LISTEN_PEER, value: "0.0.0.0:7401"}
            - {name: GYRE_LISTEN_HTTP, value: "0.0.0.0:7402"}
            - {name: GYRE_LISTEN_ADVERTISE_CLIENT, value: "$(GYRE_NODE_NAME).{{ $domain }}:7400"}
            - {name: GYRE_LISTEN_ADVERTISE_PEER, value: "$(GYRE_NODE_NAME).{{ $domain }}:7401"}
            - name: GYRE_CLUSTER_SEEDS
              valueFrom: {configMapKeyRef: {name: {{ $name }}, key: seeds}}
            - name: GYRE_CLUSTER_BOOTSTRAP_EXPECT
              valueFrom: {configMapKeyRef: {name: {{ $name }}, key: bootstrap-expect}}
            {{- include "gyre.connection" (list . "127.0.0.1:7400") | nindent 12 }}
            {{- include "gyre.settings" . | trim | nindent 12 }}
          ports:
            - {name: client, containerPort: 7400}
            - {name: peer, containerPort: 7401}
            - {name: http, containerPort: 7402}
          lifecycle:
            preStop:
              exec:
                command:
                  {{- $hook := list . "await-turn" $domain .Values.clusterDomain }}
                  {{- range .Values.stop.exceptKeyspaces }}
                  {{- $hook = append $hook (print "--except=" .) }}
                  {{- end }}
                  {{- include "gyre.script" $hook | nindent 18 }}
          # A node answers this from its start on, also while it rebuilds a damaged store.
          livenessProbe:
            httpGet: {path: /livez, port: http}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
            terminationGracePeriodSeconds: 60
          # Only a member serves keys. A pod with an empty volume also counts against the disruption budget.
          readinessProbe:
            httpGet: {path: "/readyz?member=1", port: http}
            periodSeconds: 5
            timeoutSeconds: 5
      volumes:
        {{- include "gyre.volumes" . | nindent 8 }}
        {{- if .Values.zoneLabel }}
        - name: api
          projected:
            sources:
              - serviceAccountToken: {path: token, expirationSeconds: 600}
              - configMap: {name: kube-root-ca.crt}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ .Values.storage.size }}}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "gyre.metadata" (list . "node" "") | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{ $labels }}
