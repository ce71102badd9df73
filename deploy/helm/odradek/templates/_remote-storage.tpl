{{/* The configs of tiered storage, as YAML. */}}
{{- define "odradek.remoteStorageConfig" -}}
{{- $remote := .Values.remoteStorage -}}
odradek.remote.storage: {{ quote $remote.url }}
odradek.remote.cache.dir: /var/cache/odradek
odradek.remote.cache.bytes: {{ mul (include "odradek.remoteCacheGiB" .) 1024 1024 1024 | quote }}
{{- with $remote.endpoint }}
rsm.config.storage.s3.endpoint.url: {{ quote . }}
{{- end }}
{{- with $remote.region }}
rsm.config.storage.s3.region: {{ quote . }}
{{- end }}
{{- end -}}

{{- define "odradek.remoteCacheGiB" -}}
{{ (.Values.remoteStorage.cache).sizeGiB | default 2 | int }}
{{- end -}}

{{/* The emptyDir has no sizeLimit, because exceeding it even briefly would evict the pod. */}}
{{- define "odradek.remoteCacheVolume" -}}
{{ (.Values.remoteStorage.cache).volume | default (dict "emptyDir" dict) | toYaml }}
{{- end -}}

{{/* Empty if the pods use the namespace's default service account. */}}
{{- define "odradek.hasServiceAccount" -}}
{{ if or (include "odradek.lookups" .) (.Values.remoteStorage).url (.Values.serviceAccount).annotations }}true{{ end }}
{{- end -}}

{{/* The schema does not check the URLs, because its messages would quote credentials in them. */}}
{{- define "odradek.validateRemoteStorage" -}}
{{- $remote := .Values.remoteStorage | default dict -}}
{{- range list "endpoint" "region" "credentialsSecretName" -}}
  {{- if and (get $remote .) (not $remote.url) -}}
    {{- fail (printf "remoteStorage.%s requires remoteStorage.url" .) -}}
  {{- end -}}
{{- end -}}
{{- if and $remote.url (not (regexMatch "^s3://[\\w.-]+(/[^@?#]*)?$" $remote.url)) -}}
  {{- fail "remoteStorage.url must be s3://bucket or s3://bucket/prefix, without credentials" -}}
{{- end -}}
{{- if and $remote.endpoint (not (regexMatch "^https?://[^@?#]+$" $remote.endpoint)) -}}
  {{- fail "remoteStorage.endpoint must be an http:// or https:// URL, without credentials" -}}
{{- end -}}
{{- end -}}
