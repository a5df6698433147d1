{{- $policy := .Values.networkPolicy | default dict }}
{{- if ternary .Values.secure $policy.enabled (kindIs "invalid" $policy.enabled) }}
{{- $ports := merge (include "quorate.ports" . | fromYaml) (include "quorate.keyspacePorts" . | fromYaml) }}
{{- $namespace := list (dict "podSelector" dict) }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ .Release.Name | quote }}
  labels: {{- include "quorate.allLabels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "quorate.labels" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    # Only the members and the Job that removes members reach all ports.
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/instance: {{ .Release.Name | quote }}
            matchExpressions:
              - {key: app.kubernetes.io/name, operator: In, values: [quorate, quorate-shrink]}
    - from: {{- $policy.clients | default $namespace | toYaml | nindent 8 }}
      ports:
        - port: 2379
        {{- range $ports }}
        - port: {{ . }}
        {{- end }}
    - from: {{- $policy.monitoring | default $namespace | toYaml | nindent 8 }}
      ports:
        - port: 2379
        - port: 2381
{{- else if and (kindIs "invalid" $policy.enabled) (or $policy.clients $policy.monitoring) }}
{{- fail "networkPolicy.clients and networkPolicy.monitoring need networkPolicy.enabled=true or secure=true." }}
{{- end }}
