{{- /* New pods that are given a longer list of founders would try to found a second cluster. */ -}}
{{- $installed := lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name -}}
{{- $before := int (dig "spec" "replicas" 0 $installed) -}}
{{- if and $before (ne $before (int .Values.replicas)) (not .Values.join) -}}
{{- $advice := "Before you reduce them, run 'quorate member remove' for each pod that goes." -}}
{{- fail (printf "This cluster has %d replicas; changing them needs join=true. %s" $before $advice) -}}
{{- end -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .Release.Name | quote }}
  labels: {{- include "quorate.labels" . | nindent 4 }}
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ .Release.Name }}-members
  # All at once: the first is not ready before a majority is there.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "quorate.labels" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "quorate.labels" . | nindent 8 }}
    spec:
      terminationGracePeriodSeconds: 60
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 1654
        fsGroup: 1654
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{- include "quorate.labels" . | nindent 14 }}
      containers:
        - name: quorate
          image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: QUORATE_NAME
              value: $(POD_NAME)
            - name: QUORATE_DATA_DIR
              value: /data/member
            {{- if .Values.join }}
            - name: QUORATE_JOIN
              value: {{ include "quorate.clientUrls" . }}
            - name: QUORATE_INITIAL_ADVERTISE_PEER_URLS
              value: {{ include "quorate.scheme" . }}://$(POD_NAME).{{ .Release.Name }}-members.{{ .Release.Namespace }}.svc:2380
            {{- if .Values.joinSecret }}
            {{- range $key := list "user" "password" }}
            - name: QUORATE_{{ upper $key }}
              valueFrom:
                secretKeyRef:
                  name: {{ $.Values.joinSecret | quote }}
                  key: {{ $key }}
            {{- end }}
            {{- end }}
            {{- else }}
            - name: QUORATE_INITIAL_CLUSTER
              value: {{ include "quorate.cluster" . }}
            {{- end }}
            - name: QUORATE_LISTEN_CLIENT_URLS
              value: {{ include "quorate.scheme" . }}://0.0.0.0:2379
            - name: QUORATE_ADVERTISE_CLIENT_URLS
              value: {{ include "quorate.scheme" . }}://$(POD_NAME).{{ .Release.Name }}-members.{{ .Release.Namespace }}.svc:2379
            - name: QUORATE_LISTEN_PEER_URLS
              value: {{ include "quorate.scheme" . }}://0.0.0.0:2380
            - name: QUORATE_LISTEN_METRICS_URLS
              value: http://0.0.0.0:2381
            {{- if .Values.redisPort }}
            - name: QUORATE_REDIS_LISTEN
              value: redis{{ if .Values.tlsSecret }}s{{ end }}://0.0.0.0:{{ .Values.redisPort }}
            {{- end }}
            {{- if .Values.kafkaPort }}
            - name: QUORATE_KAFKA_LISTEN
              value: kafka{{ if .Values.tlsSecret }}s{{ end }}://0.0.0.0:{{ .Values.kafkaPort }}
            {{- end }}
            {{- if .Values.tlsSecret }}
            {{- range $side := list "" "PEER_" }}
            - name: QUORATE_{{ $side }}CERT_FILE
              value: /tls/tls.crt
            - name: QUORATE_{{ $side }}KEY_FILE
              value: /tls/tls.key
            {{- end }}
            # Members know each other by the authority; clients log in as users.
            - name: QUORATE_PEER_TRUSTED_CA_FILE
              value: /tls/ca.crt
            {{- end }}
            # With TLS only the port of probes and metrics needs it, which has no keys.
            - name: QUORATE_ALLOW_PLAINTEXT
              value: "true"
            {{- range $name, $value := .Values.environment }}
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
            {{- if .Values.redisPort }}
            - name: redis
              containerPort: {{ .Values.redisPort }}
            {{- end }}
            {{- if .Values.kafkaPort }}
            - name: kafka
              containerPort: {{ .Values.kafkaPort }}
            {{- end }}
          livenessProbe:
            httpGet:
              path: /livez
              port: metrics
            initialDelaySeconds: 30
            periodSeconds: 10
            failureThreshold: 6
          readinessProbe:
            httpGet:
              # A member with a full disk must stay in the Service, so that clients can read and delete data.
              path: /readyz?exclude=disk_space&exclude=background_tasks
              port: metrics
            periodSeconds: 5
          lifecycle:
            preStop:
              sleep:
                seconds: 5 # Until nobody is sent here any more; then it hands over what it leads.
          resources: {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - name: data
              mountPath: /data
            {{- if .Values.tlsSecret }}
            - name: tls
              mountPath: /tls
              readOnly: true
            {{- end }}
      {{- if .Values.tlsSecret }}
      volumes:
        - name: tls
          secret:
            secretName: {{ .Values.tlsSecret | quote }}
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
