# The bootstrap address of clients.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "odradek.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "odradek.labels" . | nindent 4 }}
spec:
  selector: {{- include "odradek.selector" . | nindent 4 }}
  ports:
    - { name: client, port: 9092, targetPort: client }
---
# Gives each pod a DNS name. Nodes must resolve each other before they can become ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "odradek.name" . }}-nodes
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "odradek.labels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "odradek.selector" . | nindent 4 }}
  ports:
    - { name: client, port: 9092, targetPort: client }
    - { name: controller, port: 9093, targetPort: controller }
    - { name: internal, port: 9094, targetPort: internal }
    - { name: admin, port: 9644, targetPort: admin }
    {{- range include "odradek.additionalWorkers" . | fromYamlArray }}
    - { name: client-{{ .index }}, port: {{ add 9092 .portOffset }}, targetPort: client-{{ .index }} }
    - { name: internal-{{ .index }}, port: {{ add 9094 .portOffset }}, targetPort: internal-{{ .index }} }
    {{- end }}
{{- range $suffix, $service := include "odradek.webServices" . | fromYaml }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ include "odradek.name" $ }}-{{ $suffix }}
  namespace: {{ $.Release.Namespace | quote }}
  labels: {{- include "odradek.labels" $ | nindent 4 }}
spec:
  selector: {{- include "odradek.selector" $ | nindent 4 }}
  sessionAffinity: {{ $service.affinity }}
  ports:
    - { name: {{ $suffix }}, port: {{ $service.port }}, targetPort: {{ $suffix }} }
{{- end }}
