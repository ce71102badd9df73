{{- $name := include "odradek.name" . }}
{{- $lookups := include "odradek.lookups" . | fromYaml }}
{{- if include "odradek.hasServiceAccount" . }}
# Only the init container mounts its token.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "odradek.labels" . | nindent 4 }}
  {{- with (.Values.serviceAccount).annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
automountServiceAccountToken: false
{{- end }}
{{- range $resource, $_ := $lookups }}
{{- $kind := "Role" }}
{{- $metadata := dict "name" $name "namespace" $.Release.Namespace }}
{{- if eq $resource "nodes" }}
{{- $kind = "ClusterRole" }}
{{- $metadata = dict "name" (printf "%s:%s" $name $.Release.Namespace) }}
{{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ $kind }}
metadata: {{- toYaml $metadata | nindent 2 }}
  labels: {{- include "odradek.labels" $ | nindent 4 }}
rules:
  - apiGroups: ['']
    resources: [{{ $resource }}]
    verbs: [get]
    {{- if eq $resource "services" }}
    resourceNames:
      {{- range until (int $.Values.replicas) }}
      - {{ $name }}-ext-{{ . }}
      {{- end }}
    {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ $kind }}Binding
metadata: {{- toYaml $metadata | nindent 2 }}
  labels: {{- include "odradek.labels" $ | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: {{ $kind }}
  name: {{ $metadata.name | quote }}
subjects:
  - kind: ServiceAccount
    name: {{ $name }}
    namespace: {{ $.Release.Namespace | quote }}
{{- end }}
