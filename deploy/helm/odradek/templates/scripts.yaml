{{- if include "odradek.prepareSettings" . }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "odradek.name" . }}-scripts
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "odradek.labels" . | nindent 4 }}
data: {{- (.Files.Glob "files/*").AsConfig | nindent 2 }}
{{- end }}
