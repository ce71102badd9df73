{{- if and (.Values.sasl).enabled (not .Values.sasl.systemSecretName) }}
{{- $existing := lookup "v1" "Secret" .Release.Namespace (include "odradek.systemSecretName" .) }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "odradek.systemSecretName" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "odradek.labels" . | nindent 4 }}
  annotations:
    # Like the volumes, the passwords survive an uninstall.
    helm.sh/resource-policy: keep
# `helm template` generates new passwords every time, and a pod that restarted with them could not rejoin.
immutable: true
data:
  {{- range list "admin" "node" }}
  {{ . }}: {{ dig "data" . (randAlphaNum 32 | b64enc) $existing | quote }}
  {{- end }}
{{- end }}
