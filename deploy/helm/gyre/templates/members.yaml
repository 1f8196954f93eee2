{{- /*
Three jobs declare the members, one after the other:

1. A hook removes nodes before their pods go.
2. A plain job adds nodes. New pods are not ready before that, so with --wait Helm would never get to a later hook.
3. A hook takes that work over, so that Helm waits for its end, and reports a failure.

All have the same name. So Helm deletes each before it starts the next, also one that an interrupted upgrade has
left, and two declarations never compete.
*/}}
{{- $name := include "gyre.name" . }}
{{- $resources := fromYaml "{requests: {cpu: 100m, memory: 128Mi}, limits: {cpu: '1', memory: 512Mi}}" }}
{{- $region := .Values.region | default "default" }}
{{- $script := list . "set-members" (include "gyre.domain" .) $region .Values.waitForNodes }}
{{- $declare := include "gyre.script" $script | fromYamlArray }}
{{- if .Values.replaceEmpty }}
{{- $declare = append $declare "--replace-empty" }}
{{- end }}
{{- $declare = concat $declare (include "gyre.addresses" (list . .Values.nodes 7400) | splitList ",") }}
{{- range $events := list "pre-upgrade,pre-rollback" "" "post-install,post-upgrade,post-rollback" }}
---
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "gyre.metadata" (list $ "members" "-members") | nindent 2 }}
    app.kubernetes.io/managed-by: Helm
  annotations:
    # Helm does not mark hooks as its own, and would refuse to touch one that stands in the plain job's place.
    meta.helm.sh/release-name: {{ quote $.Release.Name }}
    meta.helm.sh/release-namespace: {{ quote $.Release.Namespace }}
    {{- if $events }}
    helm.sh/hook: {{ $events }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    {{- end }}
spec:
  # The command waits by itself, so its failure is final. An eviction is not.
  backoffLimit: 0
  podFailurePolicy:
    rules:
      - {action: Ignore, onPodConditions: [{type: DisruptionTarget, status: "True"}]}
  ttlSecondsAfterFinished: 86400
  template:
    metadata:
      {{- include "gyre.podMetadata" (list $ "members") | nindent 6 }}
    spec:
      {{- include "gyre.pod" $ | nindent 6 }}
      restartPolicy: Never
      terminationGracePeriodSeconds: 1
      initContainers:
        {{- include "gyre.issuer" (list $ $resources "admin" (print $name "-members") "") | nindent 8 }}
      containers:
        - name: members
          {{- include "gyre.container" $ | nindent 10 }}
          resources: {{ toJson $resources }}
          env:
            {{- include "gyre.connection" (list $ (include "gyre.addresses" (list $ 3 7400))) | nindent 12 }}
          {{- if hasPrefix "pre" $events }}
            {{- include "gyre.settings" $ | trim | nindent 12 }}
            - name: NODES_NOW
              valueFrom: {configMapKeyRef: {name: {{ $name }}, key: nodes, optional: true}}
            - {name: VOLUME, value: {{ include "gyre.volume" $.Values.storage | quote }}}
            - name: VOLUME_NOW
              valueFrom: {configMapKeyRef: {name: {{ $name }}, key: volume, optional: true}}
          command:
            {{- $nodes := toString (int $.Values.nodes) }}
            {{- include "gyre.script" (concat (list $ "before-change" $nodes) $declare) | nindent 12 }}
          {{- else }}
          command:
            {{- toYaml $declare | nindent 12 }}
          {{- end }}
      volumes:
        {{- include "gyre.volumes" $ | nindent 8 }}
{{- end }}
