image:
  # Build the repository's Dockerfile and push the image to a registry that your cluster can reach.
  repository: odradek
  tag: latest
  pullPolicy: IfNotPresent
imagePullSecrets: []

# Number of brokers. Before lowering it, decommission the brokers with the highest IDs.
replicas: 3
# How many of the brokers are also controllers, at most `replicas`. It cannot change after the installation.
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
  # tls-combined.pem. It is used instead of tls.key and tls.crt.
  combinedKey: ''
  # Whether clients need a certificate: none, requested or required. Nodes always need one.
  clientAuth: none

storage:
  size: 20Gi
  # Empty for the default storage class.
  className: ''

resources:
  requests:
    cpu: 500m
    memory: 1Gi

# With OnDelete, a pod is updated only when you delete it.
updateStrategy: RollingUpdate

# Covers a controlled shutdown, which can take 5 minutes, and flushing the logs.
terminationGracePeriodSeconds: 360

podAnnotations:
  prometheus.io/scrape: 'true'
  prometheus.io/port: '9644'
nodeSelector: {}
tolerations: []
# Defaults to preferring one broker per Kubernetes node.
affinity: {}
