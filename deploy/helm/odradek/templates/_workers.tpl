{{/* The value `workers` as text, or empty for one worker. */}}
{{- define "odradek.workers" -}}
{{- $workers := .Values.workers | default 1 | toString -}}
{{ if ne $workers "1" }}{{ $workers }}{{ end }}
{{- end -}}

{{/* As YAML. Setting the steps keeps `env` from moving the workers away from the ports of the Services. */}}
{{- define "odradek.workerConfig" -}}
{{- $config := .Values.config | default dict -}}
odradek.workers: {{ include "odradek.workers" . | quote }}
{{- range $name, $default := dict "odradek.worker.id.step" 10000 "odradek.worker.port.step" 100 }}
{{- $step := index $config $name }}
{{ $name }}: {{ kindIs "invalid" $step | ternary $default $step | int }}
{{- end }}
{{- end -}}

{{/* The workers after worker 0, as a YAML list. With `auto` they are unknown, and the list is empty. */}}
{{- define "odradek.additionalWorkers" -}}
{{- $step := get (include "odradek.workerConfig" . | fromYaml) "odradek.worker.port.step" -}}
{{- range untilStep 1 (int .Values.workers) 1 }}
- { index: {{ . }}, portOffset: {{ mul . $step }} }
{{- end }}
{{- end -}}

{{- define "odradek.validateWorkers" -}}
{{- $config := include "odradek.config" . | fromJson -}}
{{- $replicas := int .Values.replicas -}}
{{- if not (regexMatch "^([1-9]|[1-5][0-9]|6[0-4]|auto)$" (dig "workers" 1 .Values.AsMap | toString)) -}}
  {{- fail "workers must be between 1 and 64, or auto" -}}
{{- end -}}
{{- if hasKey (.Values.config | default dict) "odradek.workers" -}}
  {{- fail "set workers instead of odradek.workers in config, so that the Services get the workers' ports" -}}
{{- end -}}
{{- range .Values.env -}}
  {{- if regexMatch "^KAFKA_(CFG_)?ODRADEK_WORKERS$" (toString .name) -}}
    {{- fail (printf "set workers instead of %s in env, so that the Services get the workers' ports" .name) -}}
  {{- end -}}
{{- end -}}
{{- if include "odradek.workers" . -}}
  {{- if not (dig "process.roles" "broker" $config | toString | contains "broker") -}}
    {{- fail "workers are brokers, but process.roles in config makes the pods only controllers; set workers to 1" -}}
  {{- end -}}
  {{- $limits := (.Values.resources).limits | default dict -}}
  {{- if and (eq (include "odradek.workers" .) "auto") (not (or $limits.cpu $limits.memory)) -}}
    {{- fail "workers=auto would size each pod for its whole Kubernetes node; set resources.limits.cpu or resources.limits.memory" -}}
  {{- end -}}
  {{- if lt (get $config "odradek.worker.id.step" | int) $replicas -}}
    {{- fail (printf "a worker would get the ID of a pod; set odradek.worker.id.step in config to at least replicas (%d)" $replicas) -}}
  {{- end -}}
  {{- /* With its own voters in `config`, the release may be part of a larger cluster. */ -}}
  {{- range $name, $value := $config -}}
    {{- if and (include "odradek.setsVoters" $) (hasSuffix ".replication.factor" $name) (gt (int $value) $replicas) -}}
      {{- fail (printf "%s (%d) exceeds replicas (%d); a pod hosts at most one replica of a partition, however many workers it has" $name (int $value) $replicas) -}}
    {{- end -}}
  {{- end -}}
  {{- include "odradek.validateWorkerPorts" . -}}
  {{- if (.Values.external).type -}}
    {{- include "odradek.validateExternalWorkers" . -}}
  {{- end -}}
{{- end -}}
{{- end -}}

{{- define "odradek.validateWorkerPorts" -}}
{{- if lt (get (include "odradek.workerConfig" . | fromYaml) "odradek.worker.port.step" | int) 1 -}}
  {{- fail "odradek.worker.port.step in config must be a positive integer" -}}
{{- end -}}
{{- $names := dict -}}
{{- range include "odradek.containerPorts" . | fromYamlArray -}}
  {{- $port := int .containerPort -}}
  {{- if gt $port 65535 -}}
    {{- fail (printf "the port %s would be %d; lower odradek.worker.port.step in config" .name $port) -}}
  {{- end -}}
  {{- if hasKey $names (toString $port) -}}
    {{- fail (printf "the ports %s and %s would both be %d; change odradek.worker.port.step in config" (get $names (toString $port)) .name $port) -}}
  {{- end -}}
  {{- $_ := set $names (toString $port) .name -}}
{{- end -}}
{{- end -}}

{{- define "odradek.validateExternalWorkers" -}}
{{- if eq (include "odradek.workers" .) "auto" -}}
  {{- fail "external access needs a Service port for each worker; set workers to a number instead of auto" -}}
{{- end -}}
{{- if eq .Values.external.type "NodePort" -}}
  {{- $replicas := int .Values.replicas -}}
  {{- $workers := include "odradek.additionalWorkers" . | fromYamlArray -}}
  {{- if not .Values.external.bootstrapNodePort -}}
    {{- fail "workers advertise evenly spaced ports, which Kubernetes cannot allocate; set external.bootstrapNodePort" -}}
  {{- end -}}
  {{- if lt (int (first $workers).portOffset) $replicas -}}
    {{- fail (printf "a worker would get the node port of another pod; set odradek.worker.port.step in config to at least replicas (%d)" $replicas) -}}
  {{- end -}}
  {{- $highest := add .Values.external.bootstrapNodePort $replicas (last $workers).portOffset -}}
  {{- if gt $highest 65535 -}}
    {{- fail (printf "the last worker's node port would be %d; lower external.bootstrapNodePort, or odradek.worker.port.step in config" $highest) -}}
  {{- end -}}
{{- end -}}
{{- end -}}
