{{/* 0 if the pods do not use maintenance. */}}
{{- define "odradek.maintenanceWait" -}}
{{ dig "maintenanceWaitSeconds" 120 .Values.AsMap | int }}
{{- end -}}

{{/* An upgrade that keeps this checksum starts no rollout. */}}
{{- define "odradek.rolloutChecksum" -}}
{{ list .Chart.Version (omit .Values.AsMap "replicas") | toJson | sha256sum }}
{{- end -}}

{{/*
Rejects a rollout while a pod is down, because Kubernetes would terminate a healthy pod first, and its hook can
only delay that. A rollout that is stuck on its first pod may be replaced, since the next starts with that pod.
*/}}
{{- define "odradek.validateRollout" -}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace (include "odradek.name" .) -}}
  {{- $isChanged := ne (dig "annotations" "checksum/rollout" "" .metadata) (include "odradek.rolloutChecksum" $) -}}
  {{- $ready := int .status.readyReplicas -}}
  {{- $down := sub .spec.replicas $ready -}}
  {{- $isRolling := and (eq .spec.updateStrategy.type "RollingUpdate") (ne (toString .status.currentRevision) (toString .status.updateRevision)) -}}
  {{- $isStuckOnFirst := and $isRolling (eq (int .status.updatedReplicas) 1) (eq $down 1) -}}
  {{- if and $isChanged (eq $.Values.updateStrategy "RollingUpdate") (gt $ready 0) (gt $down 0) (not $isStuckOnFirst) -}}
    {{- fail (printf "only %d of %d pods are ready, so a rollout could take partitions below min.insync.replicas. If this upgrade repairs the others, add `--set updateStrategy=OnDelete`, delete those pods, and once they are ready, upgrade with `--set updateStrategy=RollingUpdate`" $ready (int .spec.replicas)) -}}
  {{- end -}}
{{- end -}}
{{- end -}}

{{/* The client properties with which a node connects to the others, except for its password, as YAML. */}}
{{- define "odradek.clientSecurity" -}}
security.protocol: {{ include "odradek.protocol" . }}
{{- range $name, $value := include "odradek.config" . | fromJson }}
{{- if regexMatch "^(ssl\\.(key|truststore|endpoint)|config\\.providers)" $name }}
{{ $name }}: {{ include "odradek.text" $value | quote }}
{{- end }}
{{- end }}
{{- end -}}

{{/*
Shell definitions for the container's command and its hook. The marker file shows that the hook, rather than
an operator, put the node in maintenance. They are inline because an installer may lack access to ConfigMaps.
*/}}
{{- define "odradek.maintenanceShell" -}}
{{- $isBroker := include "odradek.config" . | fromJson | dig "process.roles" "broker" | toString | contains "broker" -}}
{{- $suffix := printf "%s:%d" (include "odradek.podDomain" .) (ternary 9094 9093 $isBroker) -}}
marker=/var/lib/odradek/.maintenance
options=(
  --timeout 10s
  --command-config {{ (.Values.sasl).enabled | default false | ternary "/mnt/pod" "/tmp" }}/node.properties
  {{- $flag := ternary "--bootstrap-server" "--bootstrap-controller" $isBroker }}
  {{ $flag }} "$POD_NAME.{{ $suffix }}"
  {{- range until (int .Values.controllers) }}
  {{ $flag }} {{ include "odradek.name" $ }}-{{ . }}.{{ $suffix }}
  {{- end }}
)
{{- end -}}

{{/* Kubernetes stops the container even if this fails, and reports its output in a FailedPreStopHook event. */}}
{{- define "odradek.preStop" -}}
{{- $wait := include "odradek.maintenanceWait" . -}}
id=${POD_NAME##*-}
{{ include "odradek.maintenanceShell" . }}
# The node has not been started.
[ -e /tmp/leave.pid ] || exit 0
# A pending leave would cancel this entry.
if read -r leave < /tmp/leave.pid; then kill -- "-$leave"; fi
timeout 15 odradek cluster maintenance status --json "${options[@]}" | grep -q "\"nodeId\": $id," || touch $marker
exec timeout --signal KILL {{ add $wait 15 }} \
  odradek cluster maintenance enter "$id" --allow-unavailable --max-wait {{ $wait }}s "${options[@]}"
{{- end -}}

{{/* Runs the node, and ends the maintenance that the hook began. */}}
{{- define "odradek.runWithMaintenance" -}}
{{ include "odradek.maintenanceShell" . }}
{{- if not (.Values.sasl).enabled }}
cat > /tmp/node.properties << 'END'
{{- range $name, $value := include "odradek.clientSecurity" . | fromYaml }}
{{ $name }}={{ $value | replace "\\" "\\\\" | replace "\n" "\\n" | replace "$" "$$" }}
{{- end }}
END
{{- end }}
odradek start "$@" &
node=$!
trap 'kill $node' TERM INT
# The node ignores SIGHUP too.
trap '' HUP
: > /tmp/leave.pid
if [ -e $marker ]; then
  # Job control gives the loop a process group, which the hook can signal.
  set -m
  (
    until curl --fail --silent --noproxy '*' --output /dev/null "http://$host:9644/insyncz"; do sleep 1; done
    # Status 2 comes from an image without the command.
    until odradek cluster maintenance leave "$id" "${options[@]}" >&2 && rm $marker || [ $? -eq 2 ]; do
      sleep 10
    done
    : > /tmp/leave.pid
  ) &
  echo $! > /tmp/leave.pid
  set +m
fi
# A signal interrupts `wait`.
while [ -e /proc/$node ]; do wait $node; done
wait $node
status=$?
# The pod may never return, and a broker in maintenance is not healed. Other pods now wait for its replicas.
if [ -e $marker ]; then
  timeout 15 odradek cluster maintenance leave "$id" --no-wait "${options[@]}" >&2
fi
exit $status
{{- end -}}
