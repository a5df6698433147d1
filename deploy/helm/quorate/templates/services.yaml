{{- $ports := include "quorate.ports" . | fromYaml }}
# Each pod has a DNS name here. Members must find each other before they are ready, because that takes a quorum.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-members
  labels: {{- include "quorate.allLabels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "quorate.labels" . | nindent 4 }}
  ports:
    - name: peers
      port: 2380
    - name: metrics
      port: 2381
    {{- with $ports.dashboard }}
    - name: dashboard
      port: {{ . }}
    {{- end }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name | quote }}
  labels: {{- include "quorate.allLabels" . | nindent 4 }}
  {{- with .Values.serviceAnnotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  selector: {{- include "quorate.labels" . | nindent 4 }}
  ports:
    - name: clients
      port: 2379
    {{- range $name, $port := merge (omit $ports "dashboard") (include "quorate.keyspacePorts" . | fromYaml) }}
    - name: {{ $name }}
      port: {{ $port }}
    {{- end }}
