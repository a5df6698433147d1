{{- $ports := include "quorate.ports" . | fromYaml }}
{{- $secrets := include "quorate.secrets" . | fromYaml }}
{{- $scheme := include "quorate.scheme" . }}
{{- $host := print "$(POD_NAME)." (include "quorate.domain" .) }}
{{- $self := print $scheme "://" $host }}
{{- $s := ternary "s" "" (eq $scheme "https") }}
{{- /* With TLS, only the port of probes and metrics needs QUORATE_ALLOW_PLAINTEXT. */}}
{{- $variables := dict
  "QUORATE_NAME" "$(POD_NAME)"
  "QUORATE_DATA_DIR" "/data/member"
  "QUORATE_LISTEN_CLIENT_URLS" (print $scheme "://0.0.0.0:2379")
  "QUORATE_ADVERTISE_CLIENT_URLS" (print $self ":2379")
  "QUORATE_LISTEN_PEER_URLS" (print $scheme "://0.0.0.0:2380")
  "QUORATE_INITIAL_ADVERTISE_PEER_URLS" (print $self ":2380")
  "QUORATE_LISTEN_METRICS_URLS" "http://0.0.0.0:2381"
  "QUORATE_ALLOW_PLAINTEXT" "true"
  "QUORATE_ENDPOINTS" (print $self ":2379") }}
{{- with $ports.redis }}{{ $_ := set $variables "QUORATE_REDIS_LISTEN" (print "redis" $s "://0.0.0.0:" .) }}{{ end }}
{{- with $ports.kafka }}
{{- $_ := set $variables "QUORATE_KAFKA_LISTEN" (print "kafka" $s "://0.0.0.0:" .) }}
{{- $_ := set $variables "QUORATE_KAFKA_ENDPOINTS" (print "kafka" $s "://" $host ":" .) }}
{{- end }}
{{- with $ports.s3 }}{{ $_ := set $variables "QUORATE_S3_LISTEN" (print "s3" $s "://0.0.0.0:" .) }}{{ end }}
{{- with $ports.dynamodb }}
{{- $_ := set $variables "QUORATE_DYNAMODB_LISTEN" (print "dynamodb" $s "://0.0.0.0:" .) }}
{{- end }}
{{- with $ports.amqp }}{{ $_ := set $variables "QUORATE_AMQP_LISTEN" (print "amqp" $s "://0.0.0.0:" .) }}{{ end }}
{{- with $ports.aws }}{{ $_ := set $variables "QUORATE_AWS_LISTEN" (print "aws" $s "://0.0.0.0:" .) }}{{ end }}
{{- with $ports.registry }}
{{- $_ := set $variables "QUORATE_SCHEMA_REGISTRY_LISTEN" (print "schema-registry" $s "://0.0.0.0:" .) }}
{{- end }}
{{- with $ports.dashboard }}
{{- $_ := set $variables "QUORATE_LISTEN_ADMIN_URLS" (print $scheme "://0.0.0.0:" .) }}
{{- end }}
{{- /* The read-only volumes by name. Each is mounted at /NAME. */}}
{{- $volumes := dict }}
{{- with $secrets.encryptionKeySecret }}
{{- $_ := set $volumes "encryption-keys" (include "quorate.keyVolume" . | fromYaml) }}
{{- $_ := set $variables "QUORATE_ENCRYPTION_KEY_FILE" "/encryption-keys/keys" }}
{{- end }}
{{- with $secrets.backupKeySecret }}
{{- $_ := set $volumes "backup-keys" (include "quorate.keyVolume" . | fromYaml) }}
{{- $_ := set $variables "QUORATE_BACKUP_KEY_FILE" "/backup-keys/keys" }}
{{- end }}
{{- $identity := .Values.webIdentity | default dict }}
{{- if or $identity.roleArn $identity.stsEndpoint }}
{{- $token := dict "path" "token" "audience" ($identity.audience | default "sts.amazonaws.com") }}
{{- $_ := set $volumes "web-identity" (dict "projected" (dict "sources" (list (dict "serviceAccountToken" $token)))) }}
{{- $variables = merge $variables (dict
  "AWS_WEB_IDENTITY_TOKEN_FILE" "/web-identity/token"
  "AWS_ROLE_ARN" (required "webIdentity.stsEndpoint needs webIdentity.roleArn" $identity.roleArn)
  "AWS_ENDPOINT_URL_STS" (required "webIdentity.roleArn needs webIdentity.stsEndpoint" $identity.stsEndpoint)) }}
{{- end }}
{{- if $secrets.tlsSecret }}
{{- $_ := set $volumes "tls" (dict "secret" (dict "secretName" $secrets.tlsSecret)) }}
{{- /* Members recognize each other by the certificate authority. Clients log in as users. */}}
{{- $variables = merge $variables (dict
  "QUORATE_CERT_FILE" "/tls/tls.crt"
  "QUORATE_KEY_FILE" "/tls/tls.key"
  "QUORATE_PEER_CERT_FILE" "/tls/tls.crt"
  "QUORATE_PEER_KEY_FILE" "/tls/tls.key"
  "QUORATE_PEER_TRUSTED_CA_FILE" "/tls/ca.crt"
  "QUORATE_CACERT" "/tls/ca.crt") }}
{{- end }}
{{- if .Values.secure }}
{{- $_ := set $volumes.tls.secret "defaultMode" 288 }}
{{- $_ := set $volumes "root-login" (dict "secret" (dict "secretName" $secrets.rootSecret "defaultMode" 288)) }}
{{- $_ := set $variables "QUORATE_INITIAL_ROOT_PASSWORD_FILE" "/root-login/password" }}
{{- $_ := set $variables "QUORATE_PROTECT_MEMBER_LIST" "true" }}
{{- end }}
{{- range $name, $value := .Values.environment }}{{ $_ := set $variables $name $value }}{{ end }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .Release.Name | quote }}
  labels: {{- include "quorate.allLabels" . | nindent 4 }}
  {{- if .Values.secure }}
  annotations:
    quorate/secure: "true"
  {{- end }}
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ .Release.Name }}-members
  # The pods start together, because none is ready without a quorum.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "quorate.labels" . | nindent 6 }}
  template:
    metadata:
      {{- $labels := include "quorate.allLabels" . | fromYaml }}
      labels: {{- mergeOverwrite $labels (.Values.podLabels | default dict) | toYaml | nindent 8 }}
      {{- with .Values.podAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      {{- with include "quorate.placement" . }}{{ . | trim | nindent 6 }}{{ end }}
      {{- with .Values.affinity }}
      affinity: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- $account := .Values.serviceAccount | default dict }}
      {{- if or $account.create $account.name }}
      serviceAccountName: {{ $account.name | default .Release.Name | quote }}
      {{- end }}
      terminationGracePeriodSeconds: 60
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 1654
        fsGroup: 1654
      topologySpreadConstraints:
        {{- $apart := dict "maxSkew" 1 "topologyKey" "kubernetes.io/hostname" "whenUnsatisfiable" "ScheduleAnyway" }}
        {{- $members := dict "matchLabels" (include "quorate.labels" . | fromYaml) }}
        {{- range .Values.topologySpreadConstraints | default (list $apart) }}
        {{- list (set (deepCopy .) "labelSelector" (.labelSelector | default $members)) | toYaml | nindent 8 }}
        {{- end }}
      containers:
        - name: quorate
          {{- include "quorate.image" . | nindent 10 }}
          {{- with .Values.environmentSecrets }}
          envFrom:
            {{- range . }}
            - secretRef:
                name: {{ . | quote }}
            {{- end }}
          {{- end }}
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            # Each start of the container reads the current numbers, and a new number restarts no pod.
            - name: QUORATE_STATEFUL_SET_REPLICAS
              valueFrom:
                configMapKeyRef:
                  name: {{ .Release.Name }}-size
                  key: replicas
            - name: QUORATE_STATEFUL_SET_FORMER_REPLICAS
              valueFrom:
                configMapKeyRef:
                  name: {{ .Release.Name }}-settled
                  key: replicas
            {{- with include "quorate.login" . }}{{ . | trim | nindent 12 }}{{ end }}
            {{- range $name, $value := $variables }}
            - name: {{ $name }}
              value: {{ $value | quote }}
            {{- end }}
          ports:
            - name: clients
              containerPort: 2379
            - name: peers
              containerPort: 2380
            - name: metrics
              containerPort: 2381
            {{- range $name, $port := merge (include "quorate.keyspacePorts" . | fromYaml) $ports }}
            - name: {{ $name }}
              containerPort: {{ $port }}
            {{- end }}
          # A pod with an empty volume opens this port only when it has joined, which may wait for other pods.
          startupProbe:
            httpGet:
              path: /livez
              port: metrics
            periodSeconds: 2
            failureThreshold: 450
          livenessProbe:
            httpGet:
              path: /livez
              port: metrics
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet:
              # A member with a full disk must stay in the Service, so that clients can read and delete data.
              path: /readyz?exclude=disk_space&exclude=background_tasks
              port: metrics
            periodSeconds: 5
            timeoutSeconds: 5
          lifecycle:
            # The pod leaves the Service first. The hook removes no member, because it also runs for every restart.
            preStop:
              sleep:
                seconds: 5
          resources: {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - name: data
              mountPath: /data
            {{- range $name, $_ := $volumes }}
            - name: {{ $name }}
              mountPath: /{{ $name }}
              readOnly: true
            {{- end }}
      {{- if $volumes }}
      volumes:
        {{- range $name, $source := $volumes }}
        - name: {{ $name }}
          {{- toYaml $source | nindent 10 }}
        {{- end }}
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
