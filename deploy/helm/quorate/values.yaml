# 1, 3 or 5. The ids of the members follow from their names: neither the release's name nor its namespace can change later.
replicas: 3

# false: the pods found a new cluster. true: the cluster exists, and a pod with an empty volume joins it.
# Set this to true when you change replicas, and leave it so.
join: false

# A Secret with the keys user and password of a user with the role root. Pods need it to join a cluster that has
# authentication enabled.
joinSecret: ""

image:
  repository: quorate
  tag: ""              # Default: the chart's appVersion.
  pullPolicy: IfNotPresent

storage:
  size: 10Gi
  className: ""        # Default: the cluster's.

# Ports for other protocols; 0: none.
redisPort: 0
kafkaPort: 0

# A Secret with tls.crt, tls.key and ca.crt, whose names cover *.NAME-members.NAMESPACE.svc. Without it all is sent in the clear, within this network.
tlsSecret: ""

# More settings, by their variable: QUORATE_QUOTA_BACKEND_BYTES: "8589934592"
environment: {}

resources:
  requests:
    cpu: 250m
    memory: 512Mi
  limits:
    memory: 2Gi
