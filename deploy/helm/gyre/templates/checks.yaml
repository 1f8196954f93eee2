{{- /* The rules that values.schema.json could not explain. This file renders nothing. */}}
{{- if not (regexMatch "^[a-z][a-z0-9-]{0,39}$" (include "gyre.name" .)) }}
{{- fail "the release's name becomes part of host names: begin it with a letter, and use no dots and at most 35 characters" }}
{{- end }}
{{- with .Values }}
{{- if and (lt (int .nodes) 3) (not .join) }}
{{- fail "nodes must be at least 3, so that a quorum is left while one pod restarts" }}
{{- end }}
{{- if and .join (not .region) }}
{{- fail "join needs a region: a release removes all other members of its region, so each needs its own" }}
{{- end }}
{{- if and .join .tls.enabled (not .tls.authoritySecret) }}
{{- fail "join needs tls.authoritySecret: copy the authority's Secret from the first region" }}
{{- end }}
{{- if and .dynamodb.enabled .tls.enabled (not .dynamodb.accessKeysSecret) }}
{{- fail "set dynamodb.accessKeysSecret: without access keys, anybody could use the tables" }}
{{- end }}
{{- if and .backup.enabled (eq (empty .backup.s3) (empty .backup.volumeClaim)) }}
{{- fail "set either backup.s3 or backup.volumeClaim" }}
{{- end }}
{{- $open := dict "node" "weight" "listen" "reflection" "security" "permissions and revoked" }}
{{- range $section, $only := $open }}
{{- range $name, $_ := get $.Values.settings $section | default dict }}
{{- if not (has $name (splitList " and " $only)) }}
{{- fail (printf "remove settings.%s.%s: the chart manages that section, except for %s" $section $name $only) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- with lookup "v1" "ConfigMap" .Release.Namespace (include "gyre.name" .) }}
{{- if and $.Release.IsUpgrade (ne .data.tls (toString $.Values.tls.enabled)) }}
{{- fail "tls.enabled cannot change pod by pod: uninstall the release, which keeps its volumes, and install it again" }}
{{- end }}
{{- /* The hook removes members only if nodes falls below the ConfigMap's number, which kubectl scale leaves alone. */}}
{{- $set := lookup "apps/v1" "StatefulSet" $.Release.Namespace (include "gyre.name" $) }}
{{- $pods := dig "spec" "replicas" 0 $set | int }}
{{- if and $.Release.IsUpgrade (lt (int $.Values.nodes) $pods) (ge (int $.Values.nodes) (int .data.nodes)) }}
{{- fail (printf "the StatefulSet was scaled to %d pods outside Helm, and this upgrade would delete pods before their data has moved: first upgrade with --set nodes=%d, and lower nodes afterwards" $pods $pods) }}
{{- end }}
{{- /* Kubernetes refuses this, too, but only after the hook has removed members. */}}
{{- range dig "spec" "volumeClaimTemplates" list $set }}
{{- $now := dict "size" .spec.resources.requests.storage "className" (.spec.storageClassName | default "") }}
{{- if ne (include "gyre.volume" $now) (include "gyre.volume" $.Values.storage) }}
{{- fail (printf "the volumes of a StatefulSet cannot change: keep storage.size=%s and storage.className=%q, or see docs/operating/kubernetes.md, Grow the volumes" $now.size $now.className) }}
{{- end }}
{{- end }}
{{- /* The hook checks an authority that exists. Without the Secret it could not start. */}}
{{- $authority := lookup "v1" "Secret" $.Release.Namespace (include "gyre.authority" $) }}
{{- if and $.Release.IsUpgrade $.Values.tls.enabled (not $authority) }}
{{- fail (printf "the Secret %s is missing, and a new authority would split the cluster: put it back, or see docs/operating/kubernetes.md, Replace the authority" (include "gyre.authority" $)) }}
{{- end }}
{{- end }}
