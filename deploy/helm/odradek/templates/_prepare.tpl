{{/* The input of files/prepare-pod.ts, as YAML. Empty if the pods need no init container. */}}
{{- define "odradek.prepareSettings" -}}
{{- $tls := .Values.tls -}}
{{- if (.Values.racks).enabled }}
rackLabel: {{ include "odradek.rackLabel" . | quote }}
{{- end }}
{{- if (.Values.external).type }}
external:
  type: {{ .Values.external.type }}
  servicePath: namespaces/{{ .Release.Namespace }}/services/{{ include "odradek.name" . }}-ext-
  host: {{ .Values.external.host | default "" | quote }}
  bootstrapNodePort: {{ int .Values.external.bootstrapNodePort }}
  {{- if $tls.secretName }}
  certificatePath: /mnt/tls/{{ $tls.combinedKey | default "tls.crt" }}
  {{- end }}
{{- end }}
{{- if (.Values.sasl).enabled }}
sasl:
  hasUsers: {{ not (empty .Values.sasl.usersSecretName) }}
  adminProperties:
    bootstrap.servers: {{ include "odradek.name" . }}-{id}.{{ include "odradek.podDomain" . }}:9092
    sasl.mechanism: PLAIN
    {{- include "odradek.clientSecurity" . | nindent 4 }}
{{- end }}
{{- end -}}

{{/* The resources that the init container gets from the Kubernetes API, as YAML. */}}
{{- define "odradek.lookups" -}}
{{- $external := .Values.external | default dict -}}
{{- $isNodePort := eq (get $external "type") "NodePort" -}}
{{- if or (.Values.racks).enabled (and $isNodePort (not $external.host)) }}
nodes: true
{{- end }}
{{- if and $external.type (not (ternary $external.bootstrapNodePort $external.host $isNodePort)) }}
services: true
{{- end }}
{{- end -}}

{{- define "odradek.prepareContainer" -}}
- name: prepare
  {{- include "odradek.container" . | nindent 2 }}
  command: [node, /mnt/scripts/prepare-pod.ts]
  terminationMessagePolicy: FallbackToLogsOnError
  env:
    - name: POD_NAME
      valueFrom:
        fieldRef:
          fieldPath: metadata.name
    - name: NODE_NAME
      valueFrom:
        fieldRef:
          fieldPath: spec.nodeName
    - name: SETTINGS
      value: {{ include "odradek.prepareSettings" . | fromYaml | toJson | replace "$" "$$" | quote }}
  volumeMounts:
    {{- range include "odradek.prepareVolumes" . | fromYamlArray }}
    - { name: {{ .name }}, mountPath: /mnt/{{ .name }}, readOnly: {{ ne .name "pod" }} }
    {{- end }}
    {{- if .Values.tls.secretName }}
    - { name: tls, mountPath: /mnt/tls, readOnly: true }
    {{- end }}
{{- end -}}

{{- define "odradek.prepareVolumes" -}}
# In memory, because it holds passwords.
- name: pod
  emptyDir: { medium: Memory }
- name: scripts
  configMap:
    name: {{ include "odradek.name" . }}-scripts
{{- if include "odradek.lookups" . }}
- name: api
  projected:
    sources:
      - serviceAccountToken: { path: token, expirationSeconds: 600 }
      - configMap: { name: kube-root-ca.crt }
{{- end }}
{{- if (.Values.sasl).enabled }}
- name: system-users
  secret:
    secretName: {{ include "odradek.systemSecretName" . | quote }}
    items:
      - { key: admin, path: admin }
      - { key: node, path: node }
{{- with .Values.sasl.usersSecretName }}
- name: users
  secret:
    secretName: {{ quote . }}
{{- end }}
{{- end }}
{{- end -}}
