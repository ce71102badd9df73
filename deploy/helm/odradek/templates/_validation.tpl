{{/* The rules that values.schema.json cannot express with a useful message. */}}
{{- define "odradek.validateValues" -}}
{{- $tls := .Values.tls -}}
{{- $sasl := .Values.sasl | default dict -}}
{{- $clientAuth := $tls.clientAuth | toString | lower -}}
{{- $requiresCertificates := and $tls.secretName (eq $clientAuth "required") -}}
{{- if or (lt (int .Values.controllers) 1) (gt (int .Values.controllers) (int .Values.replicas)) -}}
  {{- fail "controllers must be between 1 and replicas" -}}
{{- end -}}
{{- if and $tls.secretName (not (has $clientAuth (list "none" "requested" "required"))) -}}
  {{- fail "tls.clientAuth must be none, requested or required" -}}
{{- end -}}
{{- range list "acls" "usersSecretName" "systemSecretName" -}}
  {{- if and (get $sasl .) (not $sasl.enabled) -}}
    {{- fail (printf "sasl.%s requires sasl.enabled" .) -}}
  {{- end -}}
{{- end -}}
{{- if and (.Values.racks).enabled (get (.Values.config | default dict) "broker.rack") -}}
  {{- fail "broker.rack in config would put all brokers in one rack; remove it or disable racks" -}}
{{- end -}}
{{- if include "odradek.webServices" . -}}
  {{- if and $tls.secretName (not $tls.combinedKey) -}}
    {{- fail "with TLS, the console and the registry require tls.combinedKey, a key of the secret with both the private key and the certificate (cert-manager's CombinedPEM output format)" -}}
  {{- end -}}
  {{- if and $sasl.enabled $requiresCertificates -}}
    {{- fail "users of the console and the registry cannot present both a password and a certificate; set tls.clientAuth to none or requested" -}}
  {{- end -}}
  {{- if and (.Values.schemaRegistry).enabled $tls.secretName (ne $clientAuth "none") (not $sasl.enabled) -}}
    {{- fail "registry clients cannot authenticate with a certificate; set sasl.enabled, or tls.clientAuth to none" -}}
  {{- end -}}
{{- end -}}
{{- if (.Values.external).type -}}
  {{- if not (or $sasl.enabled $requiresCertificates .Values.external.allowUnauthenticated) -}}
    {{- fail "external access would be open to anyone; set sasl.enabled, TLS with tls.clientAuth=required, or external.allowUnauthenticated" -}}
  {{- end -}}
  {{- include "odradek.validateExternal" . -}}
{{- end -}}
{{- include "odradek.validateWorkers" . -}}
{{- end -}}

{{- define "odradek.validateExternal" -}}
{{- $external := .Values.external -}}
{{- $host := $external.host | default "" -}}
{{- $isLoadBalancer := eq $external.type "LoadBalancer" -}}
{{- if and .Values.tls.secretName (not $host) -}}
  {{- fail "with TLS, set external.host to a name that the certificate covers, such as kafka-{id}.example.com" -}}
{{- end -}}
{{- if not (regexMatch "^([-.[:alnum:]]*|([[:xdigit:]]*:){2,}[[:xdigit:]]*)$" (replace "{id}" "0" $host)) -}}
  {{- fail "external.host must be a host name or an IP address without a port, such as kafka-{id}.example.com" -}}
{{- end -}}
{{- $needsOwnHost := or $isLoadBalancer (eq (get $external "trafficPolicy") "Local") -}}
{{- if and $host $needsOwnHost (gt (int .Values.replicas) 1) (not (contains "{id}" $host)) -}}
  {{- fail "external.host must contain {id} with load balancers or trafficPolicy Local, because each broker has its own address" -}}
{{- end -}}
{{- range ternary (list "bootstrapNodePort") (list "loadBalancerClass" "loadBalancerSourceRanges") $isLoadBalancer -}}
  {{- if get $external . -}}
    {{- fail (printf "external.%s does not apply to type %s" . $external.type) -}}
  {{- end -}}
{{- end -}}
{{- if get (.Values.config | default dict) "advertised.listeners" -}}
  {{- fail "advertised.listeners in config would replace the external addresses; use external.host" -}}
{{- end -}}
{{- end -}}

{{/*
Rejects a change after which an updated pod could not connect to the others. It looks up only kinds of resources
that the chart creates, so it needs no additional permissions.
*/}}
{{- define "odradek.validateUpgrade" -}}
{{- $name := include "odradek.name" . -}}
{{- $namespace := .Release.Namespace -}}
{{- $new := include "odradek.config" . | fromJson -}}
{{- $steps := printf "Stop the cluster with `kubectl --namespace %s delete statefulset %s --cascade=foreground`, which keeps the volumes, and upgrade again" $namespace $name -}}
{{- with lookup "apps/v1" "StatefulSet" $namespace $name -}}
  {{- $old := include "odradek.installedConfig" . | fromJson -}}
  {{- if and (hasKey $old "odradek.workers") (include "odradek.workers" $) -}}
    {{- $oldStep := get $old "odradek.worker.id.step" | int -}}
    {{- if ne $oldStep (get $new "odradek.worker.id.step" | int) -}}
      {{- fail (printf "odradek.worker.id.step cannot change while workers exist; set it to %d" $oldStep) -}}
    {{- end -}}
  {{- end -}}
  {{- $oldVoters := regexFindAll "@" (get $old "controller.quorum.voters") -1 | len -}}
  {{- if and (include "odradek.setsVoters" $) $oldVoters (ne $oldVoters (int $.Values.controllers)) -}}
    {{- fail (printf "controllers cannot change after the installation; set it to %d" $oldVoters) -}}
  {{- end -}}
  {{- if and .status.replicas (gt (int $.Values.replicas) 1) -}}
    {{- range list "CONTROLLER:\\w+" "INTERNAL:\\w+" -}}
      {{- $from := get $old "listener.security.protocol.map" | regexFind . -}}
      {{- $to := get $new "listener.security.protocol.map" | toString | regexFind . -}}
      {{- if and $from $to (ne $from $to) -}}
        {{- fail (printf "a rolling update from %s to %s would break the quorum. %s" $from $to $steps) -}}
      {{- end -}}
    {{- end -}}
    {{- range .spec.template.spec.volumes -}}
      {{- if and (eq .name "system-users") ($.Values.sasl).enabled -}}
        {{- $from := lookup "v1" "Secret" $namespace .secret.secretName | dig "data" "node" "" -}}
        {{- $to := lookup "v1" "Secret" $namespace (include "odradek.systemSecretName" $) | dig "data" "node" "" -}}
        {{- if or (not $to) (and $from (ne $from $to)) -}}
          {{- fail (printf "the secret %s lacks the current password of the user node, so a rolling update would break the quorum. %s" (include "odradek.systemSecretName" $) $steps) -}}
        {{- end -}}
      {{- end -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- end -}}
