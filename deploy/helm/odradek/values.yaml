image:
  # Push the image to a registry that your cluster can reach.
  repository: odradek
  # Defaults to the chart's appVersion: the release's version in an archive, and `latest` in a clone.
  tag: ''
  pullPolicy: IfNotPresent
imagePullSecrets: []

# Number of pods. Before lowering it, decommission all workers of the pods with the highest ordinals.
replicas: 3
# Broker processes per pod, up to 64. They share its volume and `resources`; allow a core and 1Gi for each.
# `auto` requires resources.limits, and cannot be combined with external access.
# Before lowering it, decommission the last workers of every pod.
workers: 1
# How many of the pods are also controllers, at most `replicas`. It cannot change after the installation.
# It also sets the default replication factor, up to 3.
controllers: 3
# Defaults to an ID derived from the namespace and the release name. Used only to format empty volumes.
clusterId: ''
clusterDomain: cluster.local

# Broker configs by their Kafka names, such as `log.retention.hours: 24`. They override the chart's defaults.
# They are visible in the pod spec, so pass passwords through `env` instead.
config: {}
# Additional container variables, such as KAFKA_* settings from a secret. They cannot override the configs
# that the chart sets; `config` can.
env: []

tls:
  # A secret with tls.crt, tls.key and ca.crt. Setting it enables TLS on all listeners.
  secretName: ''
  # A key of that secret with both the private key and the certificate chain, such as cert-manager's
  # tls-combined.pem. It is used instead of tls.key and tls.crt. The console and the registry require it.
  combinedKey: ''
  # Whether clients need a certificate: none, requested or required. Nodes always need one.
  clientAuth: none

sasl:
  # Requires SASL on all listeners. Clients use PLAIN, or SCRAM if you create them with `odradek users add`.
  # Without TLS, PLAIN sends passwords in cleartext, including the nodes' own.
  enabled: false
  # A secret with one key per PLAIN user, whose value is the password. Pods read it when they are created.
  usersSecretName: ''
  # A secret with the passwords of the super users, in the keys `admin` and `node`. By default the chart
  # generates the immutable secret NAME-system-users, and keeps it after an uninstall. Set this to change a
  # password, or if you deploy with `helm template`, as Argo CD does, which generates new ones every time.
  systemSecretName: ''
  # Denies other users whatever no ACL allows. Without it, every user has full access.
  # `super.users` in `config` adds to the chart's super users.
  acls: false

racks:
  # Sets broker.rack from a label of the Kubernetes node, spreads the pods over its values, and lets consumers
  # with client.rack fetch from their own rack. Creates a ClusterRole that can get nodes.
  enabled: false
  topologyKey: topology.kubernetes.io/zone
  # Use ScheduleAnyway if existing volumes tie the pods to an uneven distribution.
  whenUnsatisfiable: DoNotSchedule

external:
  # NodePort or LoadBalancer (port 9095). Creates the bootstrap Service NAME-external and a Service NAME-ext-ID
  # for each pod, with the same TLS and SASL settings as inside Kubernetes.
  type: ''
  # The host that brokers advertise, such as kafka-{id}.example.com, where {id} is the node ID. TLS requires
  # it. By default a new pod looks up the address of its load balancer, or its node's external or else internal
  # IP address, which needs a ClusterRole that can get nodes.
  host: ''
  # Fixes the node ports: node ID uses this port + 1 + ID, and each further worker 100 more. With 0,
  # Kubernetes allocates them, which works only with one worker.
  bootstrapNodePort: 0
  # Annotations of the Services. In a value, {id} stands for the node ID, or for `bootstrap`.
  annotations: {}
  # Local preserves client addresses, but opens a broker's node port only on its own Kubernetes node.
  trafficPolicy: Cluster
  loadBalancerClass: ''
  # CIDR blocks that may connect to the load balancers. Empty allows all.
  loadBalancerSourceRanges: []
  # Allows external access without SASL or required client certificates.
  allowUnauthenticated: false

console:
  # Serves the console from every pod, behind the Service NAME-console on port 8080. A session belongs to
  # one pod, so an Ingress needs sticky sessions.
  enabled: false
  readOnly: false
  # Host names besides the Service's, such as that of an Ingress.
  allowedHosts: []

schemaRegistry:
  # Serves the registry from every pod, behind the Service NAME-registry on port 8081.
  enabled: false
  # Host names besides the Service's.
  allowedHosts: []

storage:
  # `helm upgrade` alone cannot change it; see "Growing volumes" in the Kubernetes guide.
  size: 20Gi
  # Empty for the default storage class.
  className: ''

remoteStorage:
  # s3://bucket/prefix. Topics with remote.storage.enable=true move their older segments there.
  # Changing it does not move existing objects.
  url: ''
  # The URL of an S3-compatible service. Empty for Amazon S3.
  endpoint: ''
  region: ''
  # A secret with the keys AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, which pods read when they start.
  # Leave it empty to use a role that is bound to the service account NAME.
  credentialsSecretName: ''
  cache:
    # Disk space per pod for segments that are read from the store.
    sizeGiB: 2
    # A volume source, such as `ephemeral`, with some room beyond sizeGiB. Defaults to an emptyDir.
    volume: {}

serviceAccount:
  # Annotations of the service account NAME, such as eks.amazonaws.com/role-arn.
  annotations: {}

# If the nodes run the console or the schema registry, allow 512Mi more than odradek.memory.limit.bytes.
resources:
  requests:
    cpu: 500m
    memory: 1Gi

# With OnDelete, a pod is updated only when you delete it.
updateStrategy: RollingUpdate

# How long a terminating pod waits until it is safe to stop; see "Restarts" in the Kubernetes guide. It is
# added to the grace period. With 0, pods do not use maintenance, and upgrades do not require ready pods.
maintenanceWaitSeconds: 120
# Covers a controlled shutdown, which can take 5 minutes, and flushing the logs.
terminationGracePeriodSeconds: 360

podAnnotations:
  prometheus.io/scrape: 'true'
  prometheus.io/port: '9644'
nodeSelector: {}
tolerations: []
# Defaults to preferring one pod per Kubernetes node.
affinity: {}
