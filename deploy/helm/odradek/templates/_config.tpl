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
{{- $protocol := include "odradek.protocol" . -}}
{{- $protocols := printf "CLIENT:%s,INTERNAL:%s,CONTROLLER:%s" $protocol $protocol $protocol -}}
{{- if (.Values.external).type -}}
{{- $protocols = printf "%s,EXTERNAL:%s" $protocols $protocol -}}
{{- end -}}
{{- $factor := min $controllers 3 -}}
{{- $minIsr := max 1 (sub $factor 1) -}}
{{- $config := dict
  "controller.quorum.voters" (join "," $voters)
  "controller.listener.names" "CONTROLLER"
  "inter.broker.listener.name" "INTERNAL"
  "listener.security.protocol.map" $protocols
  "log.dirs" "/var/lib/odradek/data"
  "default.replication.factor" $factor
  "offsets.topic.replication.factor" $factor
  "transaction.state.log.replication.factor" $factor
  "min.insync.replicas" $minIsr
  "transaction.state.log.min.isr" $minIsr
-}}
{{- /* The node's own defaults suit one voter, and three or more. */ -}}
{{- if and (eq $factor 2) (include "odradek.setsVoters" .) -}}
{{- $_ := set $config "share.coordinator.state.topic.replication.factor" $factor -}}
{{- $_ = set $config "share.coordinator.state.topic.min.isr" $minIsr -}}
{{- end -}}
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
{{- $config = merge $config (include "odradek.featureConfig" . | fromYaml) -}}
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
{{- if (.Values.sasl).enabled -}}
{{- $superUsers := list "User:node" "User:admin" (get $config "super.users" | join ";") -}}
{{- $_ := set $config "super.users" (compact $superUsers | join ";") -}}
{{- end -}}
{{- if include "odradek.workers" . -}}
{{- $config = mergeOverwrite $config (include "odradek.workerConfig" . | fromYaml) -}}
{{- end -}}
{{- toJson $config -}}
{{- end -}}

{{/* The configs of the given StatefulSet, as JSON. */}}
{{- define "odradek.installedConfig" -}}
{{- $config := dict -}}
{{- range .spec.template.spec.containers -}}
  {{- range ternary .args list (eq .name "odradek") -}}
    {{- $parts := splitn "=" 3 . -}}
    {{- $_ := set $config $parts._1 $parts._2 -}}
  {{- end -}}
{{- end -}}
{{- toJson $config -}}
{{- end -}}

{{/* Empty if `config` replaces or removes the static quorum that `controllers` defines. */}}
{{- define "odradek.setsVoters" -}}
{{ if not (hasKey (.Values.config | default dict) "controller.quorum.voters") }}true{{ end }}
{{- end -}}

{{- define "odradek.metadataDirectory" -}}
{{- $config := include "odradek.config" . | fromJson -}}
{{- $paths := coalesce (get $config "metadata.log.dir") (get $config "log.dirs") (get $config "log.dir") "/var/lib/odradek" -}}
{{ include "odradek.text" $paths | splitList "," | first | trim }}
{{- end -}}

{{- define "odradek.protocol" -}}
{{ if (.Values.sasl).enabled }}SASL_{{ end }}{{ if .Values.tls.secretName }}SSL{{ else }}PLAINTEXT{{ end }}
{{- end -}}

{{/* The configs of the optional features, as YAML. */}}
{{- define "odradek.featureConfig" -}}
{{- if (.Values.racks).enabled }}
replica.selector.class: org.apache.kafka.common.replica.RackAwareReplicaSelector
{{- end }}
{{- if and (.Values.external).type .Values.tls.secretName }}
listener.name.external.ssl.client.auth: {{ .Values.tls.clientAuth }}
{{- end }}
{{- if (.Values.sasl).enabled }}
sasl.enabled.mechanisms: PLAIN,SCRAM-SHA-256,SCRAM-SHA-512
sasl.mechanism.inter.broker.protocol: PLAIN
sasl.mechanism.controller.protocol: PLAIN
{{- range list "internal" "controller" }}
# SCRAM credentials are valid on every listener that enables SCRAM.
listener.name.{{ . }}.sasl.enabled.mechanisms: PLAIN
{{- if $.Values.tls.secretName }}
listener.name.{{ . }}.ssl.client.auth: required
{{- end }}
{{- end }}
{{- if .Values.sasl.acls }}
authorizer.class.name: org.apache.kafka.metadata.authorizer.StandardAuthorizer
{{- end }}
{{- end }}
{{- if (.Values.remoteStorage).url }}
{{ include "odradek.remoteStorageConfig" . }}
{{- end }}
{{- if (.Values.console).enabled }}
odradek.console.enable: true
odradek.console.read.only: {{ .Values.console.readOnly | default false }}
{{- end }}
{{- if (.Values.schemaRegistry).enabled }}
odradek.schema.registry.enable: true
{{- end }}
{{- with include "odradek.webServices" . | fromYaml }}
odradek.gateway.listener.name: CLIENT
odradek.gateway.allowed.hosts:
  {{- range $suffix, $service := . }}
  {{- $host := printf "%s-%s" (include "odradek.name" $) $suffix }}
  - {{ $host }}
  - {{ $host }}.{{ $.Release.Namespace }}
  - {{ $host }}.{{ $.Release.Namespace }}.svc
  - {{ $host }}.{{ $.Release.Namespace }}.svc.{{ $.Values.clusterDomain }}
  {{- range $service.allowedHosts }}
  - {{ quote . }}
  {{- end }}
  {{- end }}
{{- if $.Values.tls.secretName }}
odradek.gateway.ssl.keystore.location: /mnt/tls/{{ $.Values.tls.combinedKey }}
{{- end }}
{{- end }}
{{- end -}}
