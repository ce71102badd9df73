{{- if (.Values.external).type }}
{{- $name := include "odradek.name" . }}
{{- $external := .Values.external }}
{{- range $index, $id := prepend (until (int .Values.replicas)) "bootstrap" | toStrings }}
{{- $isBroker := ne $id "bootstrap" }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-{{ ternary (printf "ext-%s" $id) "external" $isBroker }}
  namespace: {{ $.Release.Namespace | quote }}
  labels: {{- include "odradek.labels" $ | nindent 4 }}
  {{- with $external.annotations }}
  annotations:
    {{- range $key, $value := . }}
    {{ quote $key }}: {{ include "odradek.text" $value | replace "{id}" $id | quote }}
    {{- end }}
  {{- end }}
spec:
  type: {{ $external.type }}
  externalTrafficPolicy: {{ $external.trafficPolicy | default "Cluster" }}
  {{- with $external.loadBalancerClass }}
  loadBalancerClass: {{ quote . }}
  {{- end }}
  {{- with $external.loadBalancerSourceRanges }}
  loadBalancerSourceRanges: {{ toJson . }}
  {{- end }}
  selector: {{- include "odradek.selector" $ | nindent 4 }}
  {{- if $isBroker }}
    statefulset.kubernetes.io/pod-name: {{ $name }}-{{ $id }}
  # A broker can lead some partitions while others are still catching up.
  publishNotReadyAddresses: true
  {{- end }}
  ports:
    - name: external
      port: 9095
      targetPort: external
      {{- with $external.bootstrapNodePort }}
      nodePort: {{ add . $index }}
      {{- end }}
    {{- if $isBroker }}
    {{- range $worker := include "odradek.additionalWorkers" $ | fromYamlArray }}
    - name: external-{{ $worker.index }}
      port: {{ add 9095 $worker.portOffset }}
      targetPort: external-{{ $worker.index }}
      {{- with $external.bootstrapNodePort }}
      nodePort: {{ add . $index $worker.portOffset }}
      {{- end }}
    {{- end }}
    {{- end }}
{{- end }}
{{- end }}
