# The number of members: 1, or 3 to 100. Change it with "helm upgrade" to grow or shrink the cluster.
# 0 stops all pods and removes no member.
replicas: 3

# TLS, a root login, the lock, encryption at rest, a backup key and a NetworkPolicy. Choose it at the installation.
# The chart generates each of the four Secrets below that you do not name, and never changes or deletes it.
secure: false

image:
  repository: quorate
  tag: ""              # Default: the chart's appVersion.
  digest: ""           # Such as sha256:..., in place of the tag.
  pullPolicy: IfNotPresent
imagePullSecrets: []   # Such as [{name: registry}].

# Kubernetes does not let an upgrade change these two.
storage:
  size: 10Gi
  className: ""        # Default: the Kubernetes cluster's.

# 0 closes a port. Without a value, a new release opens the port shown, and an upgrade keeps the port as it is.
redisPort:             # 6379
kafkaPort:             # 9092
s3Port:                # closed; usually 9000
dynamodbPort:          # closed; usually 8000
amqpPort:              # closed; usually 5672, or 5671 with TLS; also for SQS
awsPort:               # closed; usually 4566; for S3, SQS, SNS and DynamoDB together
registryPort:          # closed; usually 8081; for the schema registry
dashboardPort:         # 2378, for the console

# A Secret with tls.crt, tls.key and ca.crt. The certificate must cover *.NAME-members.NAMESPACE.svc.
# Without it or secure, no connection is encrypted.
tlsSecret: ""

# A Secret whose key "password" holds the password of the user root. With authentication enabled, the chart needs it
# to add, replace and remove members. Only secure enables authentication.
rootSecret: ""

# A Secret whose key "keys" holds the master keys for encryption at rest: base64, one on each line. Set it at the
# installation, because a volume is encrypted from its creation or never.
encryptionKeySecret: ""

# A Secret whose key "keys" holds the keys for backups: base64, one on each line. The first key encrypts.
backupKeySecret: ""

# Only the members reach the peer port. Both lists have the form of a NetworkPolicy's "from".
networkPolicy:
  enabled:             # Default: the value of secure.
  clients: []          # Who reaches the protocols and the console. Default: the pods of this namespace.
  monitoring: []       # Who reaches the ports 2379 and 2381. Default: the pods of this namespace.

# Temporary credentials for backups to S3. The members exchange a token of their service account for them.
webIdentity:
  roleArn: ""          # Such as arn:aws:iam::123456789012:role/backups. Empty: web identity is off.
  stsEndpoint: ""      # Required with roleArn, such as https://sts.eu-west-1.amazonaws.com.
  audience: sts.amazonaws.com

# More settings, by their variables, such as QUORATE_QUOTA_BACKEND_BYTES: "8GB" or QUORATE_LABELS: "fast,ssd".
# The Service gets the ports of QUORATE_KEYSPACE_LISTEN, such as "big=redis://0.0.0.0:6380".
environment: {}

# Secrets whose keys all become environment variables, such as AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.
environmentSecrets: []

# See docs/operations/sizing.md.
resources:
  requests:
    cpu: 250m
    memory: 512Mi
  limits:
    memory: 2Gi

# Where the pods run. These have the form of the pod's fields of the same names.
nodeSelector: {}
tolerations: []
affinity: {}
priorityClassName: ""
# Default: prefer different Kubernetes nodes. A constraint without a labelSelector selects the members.
topologySpreadConstraints: []

commonLabels: {}       # For all objects and pods, but not for the volume claims.
podLabels: {}
podAnnotations: {}
serviceAnnotations: {} # For the Service of the clients.

serviceAccount:
  create: false
  name: ""             # Default: the release's name if create is true, and else the namespace's default account.
  annotations: {}      # Only if create is true.
