{{- include "odradek.validateValues" . }}
{{- include "odradek.validateRemoteStorage" . }}
{{- include "odradek.validateUpgrade" . }}
{{- $prepares := include "odradek.prepareSettings" . }}
{{- $maintenanceWait := include "odradek.maintenanceWait" . | int }}
{{- if $maintenanceWait }}{{ include "odradek.validateRollout" . }}{{ end }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "odradek.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "odradek.labels" . | nindent 4 }}
  {{- if $maintenanceWait }}
  annotations:
    checksum/rollout: {{ include "odradek.rolloutChecksum" . | quote }}
  {{- end }}
spec:
  serviceName: {{ include "odradek.name" . }}-nodes
  replicas: {{ .Values.replicas }}
  # No pod becomes ready until a majority of the controllers is running. Updates still go one pod at a time.
  podManagementPolicy: Parallel
  updateStrategy:
    type: {{ .Values.updateStrategy }}
  selector:
    matchLabels: {{- include "odradek.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "odradek.labels" . | nindent 8 }}
      annotations: {{- toYaml .Values.podAnnotations | nindent 8 }}
    spec:
      {{- /* The commands before and after the wait take up to 45 seconds. */}}
      terminationGracePeriodSeconds: {{ add .Values.terminationGracePeriodSeconds $maintenanceWait (ternary 45 0 (gt $maintenanceWait 0)) }}
      {{- if include "odradek.hasServiceAccount" . }}
      serviceAccountName: {{ include "odradek.name" . }}
      {{- end }}
      automountServiceAccountToken: false
      enableServiceLinks: false
      imagePullSecrets: {{- toYaml .Values.imagePullSecrets | nindent 8 }}
      nodeSelector: {{- toYaml .Values.nodeSelector | nindent 8 }}
      tolerations: {{- toYaml .Values.tolerations | nindent 8 }}
      affinity:
        {{- if .Values.affinity }}
        {{- toYaml .Values.affinity | nindent 8 }}
        {{- else }}
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {{- include "odradek.selector" . | nindent 20 }}
        {{- end }}
      {{- if (.Values.racks).enabled }}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: {{ include "odradek.rackLabel" . | quote }}
          whenUnsatisfiable: {{ .Values.racks.whenUnsatisfiable | default "DoNotSchedule" }}
          labelSelector:
            matchLabels: {{- include "odradek.selector" . | nindent 14 }}
      {{- end }}
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      {{- if $prepares }}
      initContainers: {{- include "odradek.prepareContainer" . | nindent 8 }}
      {{- end }}
      containers:
        - name: odradek
          {{- include "odradek.container" . | nindent 10 }}
          # The node ID is the ordinal of the pod.
          command:
            - bash
            - -c
            - |
              id=${POD_NAME##*-}
              {{- if include "odradek.setsVoters" . }}
              {{- $directory := include "odradek.metadataDirectory" . | squote }}
              # Other voters could elect a leader that lacks committed metadata.
              voters=$(grep -so voterId {{ $directory }}/__cluster_metadata-0/quorum-state | wc -l)
              if [ "$voters" -ne 0 ] && [ "$voters" -ne {{ int .Values.controllers }} ]; then
                echo "This volume belongs to a cluster with controllers=$voters; reinstall with that value" >&2
                exit 1
              fi
              # Empty volumes could form a second cluster while the check above stops the pods that have data.
              # Pod 0 is part of every installation, so only it may be the first to start without data.
              has_controller() {
                for peer in {{ until (int .Values.controllers) | join " " }}; do
                  address={{ include "odradek.name" . }}-$peer.{{ include "odradek.podDomain" . }}/9093
                  timeout 5 bash -c ": < /dev/tcp/$address" 2> /dev/null && return
                done
              }
              trap 'exit 0' TERM
              until [ "$id" -eq 0 ] || [ -e {{ $directory }}/meta.properties ] || has_controller; do
                echo "This volume is empty; waiting for pod 0 or another controller to start" >&2
                sleep 1
              done
              {{- end }}
              host=$POD_NAME.{{ include "odradek.podDomain" . }}
              export KAFKA_NODE_ID="$id"
              export KAFKA_PROCESS_ROLES=broker
              case $POD_IP in *:*) any=:: ;; *) any=0.0.0.0 ;; esac
              export KAFKA_ODRADEK_ADMIN_HOST=$any
              export KAFKA_LISTENERS=CLIENT://:9092,INTERNAL://:9094
              export KAFKA_ADVERTISED_LISTENERS="CLIENT://$host:9092,INTERNAL://$host:9094"
              if [ "$id" -lt {{ int .Values.controllers }} ]; then
                KAFKA_PROCESS_ROLES=broker,controller
                KAFKA_LISTENERS="$KAFKA_LISTENERS,CONTROLLER://:9093"
                KAFKA_ADVERTISED_LISTENERS="$KAFKA_ADVERTISED_LISTENERS,CONTROLLER://$host:9093"
              fi
              {{- if $prepares }}
              . /mnt/pod/env
              {{- end }}
              {{- if (.Values.racks).enabled }}
              export KAFKA_BROKER_RACK
              {{- end }}
              {{- if (.Values.external).type }}
              KAFKA_LISTENERS="$KAFKA_LISTENERS,EXTERNAL://:9095"
              KAFKA_ADVERTISED_LISTENERS="$KAFKA_ADVERTISED_LISTENERS,EXTERNAL://$EXTERNAL_ADDRESS"
              {{- end }}
              {{- if (.Values.sasl).enabled }}
              export KAFKA_LISTENER_NAME_CONTROLLER_PLAIN_SASL_JAAS_CONFIG="$NODE_JAAS"
              export KAFKA_LISTENER_NAME_INTERNAL_PLAIN_SASL_JAAS_CONFIG="$NODE_JAAS"
              export KAFKA_LISTENER_NAME_CLIENT_PLAIN_SASL_JAAS_CONFIG="$CLIENT_JAAS"
              {{- if (.Values.external).type }}
              export KAFKA_LISTENER_NAME_EXTERNAL_PLAIN_SASL_JAAS_CONFIG="$CLIENT_JAAS"
              {{- end }}
              {{- end }}
              {{- if include "odradek.webServices" . }}
              export KAFKA_ODRADEK_CONSOLE_HOST=$any KAFKA_ODRADEK_SCHEMA_REGISTRY_HOST=$any
              {{- end }}
              {{- if $maintenanceWait }}
              {{- include "odradek.runWithMaintenance" . | nindent 14 }}
              {{- else }}
              exec odradek start "$@"
              {{- end }}
            - odradek
          args:
            {{- range $name, $value := include "odradek.config" . | fromJson }}
            {{- /* Kubernetes expands $(NAME) in arguments, and $$ escapes that. */}}
            - {{ printf "--set=%s=%s" $name (include "odradek.text" $value) | replace "$" "$$" | quote }}
            {{- end }}
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: POD_IP
              valueFrom:
                fieldRef:
                  fieldPath: status.podIP
            - name: CLUSTER_ID
              value: {{ include "odradek.clusterId" . | quote }}
            {{- with $secret := (.Values.remoteStorage).credentialsSecretName }}
            {{- range list "AWS_ACCESS_KEY_ID" "AWS_SECRET_ACCESS_KEY" }}
            - name: {{ . }}
              valueFrom:
                secretKeyRef: { name: {{ quote $secret }}, key: {{ . }} }
            {{- end }}
            {{- end }}
            {{- with .Values.env }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports: {{- include "odradek.containerPorts" . | nindent 12 }}
          {{- if $maintenanceWait }}
          lifecycle:
            preStop:
              exec:
                command:
                  - bash
                  - -c
                  - |
                    {{- include "odradek.preStop" . | nindent 20 }}
          {{- end }}
          # /livez responds during log recovery, so no startup probe is needed.
          livenessProbe:
            httpGet: { path: /livez, port: admin }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          # A rolling update and the disruption budget wait until the replicas are back in sync.
          readinessProbe:
            httpGet: { path: /insyncz, port: admin }
            periodSeconds: 5
            timeoutSeconds: 5
          volumeMounts:
            - { name: data, mountPath: /var/lib/odradek }
            - { name: tmp, mountPath: /tmp }
            {{- if (.Values.remoteStorage).url }}
            - { name: remote-cache, mountPath: /var/cache/odradek }
            {{- end }}
            {{- if .Values.tls.secretName }}
            - { name: tls, mountPath: /mnt/tls, readOnly: true }
            {{- end }}
            {{- if $prepares }}
            - { name: pod, mountPath: /mnt/pod, readOnly: true }
            {{- end }}
      volumes:
        - name: tmp
          emptyDir: {}
        {{- if (.Values.remoteStorage).url }}
        - name: remote-cache
          {{- include "odradek.remoteCacheVolume" . | nindent 10 }}
        {{- end }}
        {{- if .Values.tls.secretName }}
        - name: tls
          secret:
            secretName: {{ .Values.tls.secretName | quote }}
        {{- end }}
        {{- if $prepares }}
        {{- include "odradek.prepareVolumes" . | nindent 8 }}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ . | quote }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.storage.size }}
