{{/* Short enough for the suffixes that Kubernetes adds to the names and labels of pods. */}}
{{- define "odradek.name" -}}
{{- $name := ternary .Release.Name (printf "%s-odradek" .Release.Name) (contains "odradek" .Release.Name) -}}
{{- if not (regexMatch "^[a-z][-a-z0-9]*$" $name) -}}
{{- fail "the release name must start with a letter and contain no dots, because it names a Service" -}}
{{- end -}}
{{- $name | trunc 52 | trimSuffix "-" -}}
{{- end -}}

{{- define "odradek.selector" -}}
app.kubernetes.io/name: odradek
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{- define "odradek.labels" -}}
{{ include "odradek.selector" . }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end -}}

{{/* The domain under which each pod has its own name. */}}
{{- define "odradek.podDomain" -}}
{{ include "odradek.name" . }}-nodes.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end -}}

{{/* 21 characters and an A are the canonical Base64 encoding of 16 bytes. */}}
{{- define "odradek.clusterId" -}}
{{- $derived := printf "%s/%s" .Release.Namespace .Release.Name | sha256sum | trunc 21 | printf "%sA" -}}
{{ .Values.clusterId | default $derived }}
{{- end -}}

{{/*
The configs that all nodes share, as JSON. They must not depend on `replicas`, or adding a broker would
restart the others.
*/}}
{{- define "odradek.config" -}}
{{- $controllers := int .Values.controllers -}}
{{- $voters := list -}}
{{- range until $controllers -}}
{{- $host := printf "%s-%d.%s" (include "odradek.name" $) . (include "odradek.podDomain" $) -}}
{{- $voters = append $voters (printf "%d@%s:9093" . $host) -}}
{{- end -}}
{{- $protocol := ternary "SSL" "PLAINTEXT" (not (empty .Values.tls.secretName)) -}}
{{- $factor := min $controllers 3 -}}
{{- $minIsr := max 1 (sub $factor 1) -}}
{{- $config := dict
  "controller.quorum.voters" (join "," $voters)
  "controller.listener.names" "CONTROLLER"
  "inter.broker.listener.name" "INTERNAL"
  "listener.security.protocol.map" (printf "CLIENT:%s,INTERNAL:%s,CONTROLLER:%s" $protocol $protocol $protocol)
  "log.dirs" "/var/lib/odradek/data"
  "default.replication.factor" $factor
  "offsets.topic.replication.factor" $factor
  "transaction.state.log.replication.factor" $factor
  "min.insync.replicas" $minIsr
  "transaction.state.log.min.isr" $minIsr
-}}
{{- if .Values.tls.secretName -}}
{{- $config = merge $config (dict
  "ssl.keystore.type" "PEM"
  "ssl.truststore.type" "PEM"
  "ssl.truststore.location" "/mnt/tls/ca.crt"
  "ssl.client.auth" "required"
  "listener.name.client.ssl.client.auth" .Values.tls.clientAuth
) -}}
{{- if .Values.tls.combinedKey -}}
{{- $_ := set $config "ssl.keystore.location" (printf "/mnt/tls/%s" .Values.tls.combinedKey) -}}
{{- else -}}
{{- $config = merge $config (dict
  "config.providers" "dir"
  "config.providers.dir.class" "org.apache.kafka.common.config.provider.DirectoryConfigProvider"
  "config.providers.dir.param.allowed.paths" "/mnt/tls"
  "ssl.keystore.key" "${dir:/mnt/tls:tls.key}"
  "ssl.keystore.certificate.chain" "${dir:/mnt/tls:tls.crt}"
) -}}
{{- end -}}
{{- end -}}
{{- range $name, $value := .Values.config -}}
{{- if kindIs "map" $value -}}
{{- fail (printf "config.%s is a map; with --set, escape the dots in a config name as \\." $name) -}}
{{- end -}}
{{- if kindIs "invalid" $value -}}
{{- $_ := unset $config $name -}}
{{- else -}}
{{- $_ := set $config $name $value -}}
{{- end -}}
{{- end -}}
{{- toJson $config -}}
{{- end -}}

{{/* Formats a value as text: a list with commas, and a large number without an exponent. */}}
{{- define "odradek.text" -}}
{{- if kindIs "slice" . -}}
{{- range $i, $item := . }}{{ if $i }},{{ end }}{{ include "odradek.text" $item }}{{ end -}}
{{- else if kindIs "string" . -}}
{{- . -}}
{{- else -}}
{{- toJson . -}}
{{- end -}}
{{- end -}}
