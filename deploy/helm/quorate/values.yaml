# The number of members: 1, or 3 and more. Change it with "helm upgrade" to grow or shrink the cluster.
# 0 stops all pods and removes no member.
replicas: 3

image:
  repository: quorate
  tag: ""              # Default: the chart's appVersion.
  pullPolicy: IfNotPresent

# Kubernetes does not let an upgrade change these two.
storage:
  size: 10Gi
  className: ""        # Default: the Kubernetes cluster's.

# 0 closes a port. Without a value, a new release opens the port shown, and an upgrade keeps the port as it is.
redisPort:             # 6379
kafkaPort:             # 9092
s3Port:                # closed; usually 9000
dynamodbPort:          # closed; usually 8000
amqpPort:              # closed; usually 5672, or 5671 with TLS
dashboardPort:         # 2378

# A Secret with tls.crt, tls.key and ca.crt. The certificate must cover *.NAME-members.NAMESPACE.svc.
# Without it, no connection is encrypted.
tlsSecret: ""

# A Secret whose key "password" holds the password of the user root. With authentication enabled, the chart needs it
# to add, replace and remove members. Setting it does not enable authentication.
rootSecret: ""

# More settings, by their variables, such as QUORATE_QUOTA_BACKEND_BYTES: "8GB".
environment: {}

# Secrets whose keys all become environment variables, such as AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.
environmentSecrets: []

resources:
  requests:
    cpu: 250m
    memory: 512Mi
  limits:
    memory: 2Gi
