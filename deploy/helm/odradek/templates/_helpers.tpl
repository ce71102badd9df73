{{/*
`helm upgrade --reuse-values` does not apply the defaults of values that the installed chart lacked. Templates
therefore read optional features as `(.Values.sasl).enabled`, and repeat their non-empty defaults.
*/}}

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

{{- define "odradek.systemSecretName" -}}
{{ .Values.sasl.systemSecretName | default (printf "%s-system-users" (include "odradek.name" .)) }}
{{- end -}}

{{- define "odradek.rackLabel" -}}
{{ .Values.racks.topologyKey | default "topology.kubernetes.io/zone" }}
{{- end -}}

{{/* The enabled HTTP servers by the suffix of their Service, as YAML. */}}
{{- define "odradek.webServices" -}}
{{- if (.Values.console).enabled }}
console: { port: 8080, affinity: ClientIP, allowedHosts: {{ toJson .Values.console.allowedHosts }} }
{{- end }}
{{- if (.Values.schemaRegistry).enabled }}
registry: { port: 8081, affinity: None, allowedHosts: {{ toJson .Values.schemaRegistry.allowedHosts }} }
{{- end }}
{{- end -}}

{{/* The fields that the init container and the broker container share. */}}
{{- define "odradek.container" -}}
{{- $tag := include "odradek.text" (.Values.image.tag | default .Chart.AppVersion) -}}
image: {{ printf "%s:%s" .Values.image.repository $tag | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
resources: {{- toYaml .Values.resources | nindent 2 }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]
{{- end -}}

{{- define "odradek.containerPorts" -}}
- { name: client, containerPort: 9092 }
- { name: controller, containerPort: 9093 }
- { name: internal, containerPort: 9094 }
- { name: admin, containerPort: 9644 }
{{- if (.Values.external).type }}
- { name: external, containerPort: 9095 }
{{- end }}
{{- range $name, $service := include "odradek.webServices" . | fromYaml }}
- { name: {{ $name }}, containerPort: {{ $service.port }} }
{{- end }}
{{- range include "odradek.additionalWorkers" . | fromYamlArray }}
- { name: client-{{ .index }}, containerPort: {{ add 9092 .portOffset }} }
- { name: internal-{{ .index }}, containerPort: {{ add 9094 .portOffset }} }
{{- if ($.Values.external).type }}
- { name: external-{{ .index }}, containerPort: {{ add 9095 .portOffset }} }
{{- end }}
{{- end }}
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
