# Members find each other before they are ready: that takes a majority.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-members
  labels: {{- include "quorate.labels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "quorate.labels" . | nindent 4 }}
  ports:
    - name: peers
      port: 2380
---
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name | quote }}
  labels: {{- include "quorate.labels" . | nindent 4 }}
spec:
  selector: {{- include "quorate.labels" . | nindent 4 }}
  ports:
    - name: clients
      port: 2379
    {{- if .Values.redisPort }}
    - name: redis
      port: {{ .Values.redisPort }}
    {{- end }}
    {{- if .Values.kafkaPort }}
    - name: kafka
      port: {{ .Values.kafkaPort }}
    {{- end }}
