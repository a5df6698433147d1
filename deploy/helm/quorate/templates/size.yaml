{{- /* Three hooks that run before the StatefulSet changes. src/Quorate.Server/Host/StatefulSet.md explains them. */}}
{{- $replicas := int .Values.replicas }}
{{- $secrets := include "quorate.secrets" . | fromYaml }}
{{- $name := .Release.Name }}
{{- $installed := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- $pods := int (dig "spec" "replicas" 0 $installed) }}
{{- $settled := lookup "v1" "ConfigMap" .Release.Namespace (print $name "-settled") }}
{{- $members := int (dig "data" "replicas" $pods $settled) }}
{{- $size := lookup "v1" "ConfigMap" .Release.Namespace (print $name "-size") }}
{{- $wanted := int (dig "data" "replicas" $members $size) }}
{{- if eq $replicas 2 }}
{{- fail "replicas is 2, but two members stop when either one fails. Use 1, or 3 and more." }}
{{- end }}
{{- if and $replicas (lt $replicas $members) }}
{{- if not $settled }}
{{- fail (printf "Upgrade the chart with --set replicas=%d first, and lower replicas in a second upgrade." $pods) }}
{{- end }}
{{- if not $pods }}
{{- if or $installed (lookup "v1" "PersistentVolumeClaim" .Release.Namespace (printf "data-%s-%d" $name $replicas)) }}
{{- $advice := "Members must run to be removed, so start them all before you lower replicas: --set replicas=" }}
{{- fail (printf "The cluster has %d members, but no pods. %s%d" $members $advice $members) }}
{{- end }}
{{- end }}
{{- end }}
{{- if $replicas }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}-size
  labels: {{- include "quorate.allLabels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-install,pre-upgrade,pre-rollback
    helm.sh/hook-weight: "-1"
data:
  replicas: {{ $replicas | quote }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}-settled
  labels: {{- include "quorate.allLabels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-install,pre-upgrade,pre-rollback
    helm.sh/hook-weight: "1"
data:
  replicas: {{ $replicas | quote }}
---
{{- /* The Job is for an upgrade that shrinks, that follows an unfinished shrink, or that cannot see the cluster. */}}
{{- $mayShrink := or (not $installed) (lt $replicas $members) (lt $wanted $members) }}
{{- $first := printf "%s://%s-" (include "quorate.scheme" .) .Release.Name }}
{{- $domain := include "quorate.domain" . }}
{{- $endpoints := list }}
{{- range until $replicas }}{{ $endpoints = append $endpoints (printf "%s%d.%s:2379" $first . $domain) }}{{ end }}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ .Release.Name }}-shrink
  labels: {{- include "quorate.allLabels" . | nindent 4 }}
  annotations:
    helm.sh/hook: {{ if $mayShrink }}pre-upgrade,{{ end }}pre-rollback
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 0
  template:
    metadata:
      # These labels differ from the members', so that no Service or disruption budget selects this pod.
      labels:
        app.kubernetes.io/name: quorate-shrink
        app.kubernetes.io/instance: {{ .Release.Name | quote }}
        {{- with .Values.commonLabels }}{{ toYaml . | nindent 8 }}{{ end }}
    spec:
      {{- with include "quorate.placement" . }}{{ . | trim | nindent 6 }}{{ end }}
      {{- /* A rule that keeps the members apart could leave no place for this pod. */}}
      {{- with (.Values.affinity | default dict).nodeAffinity }}
      affinity:
        nodeAffinity: {{- toYaml . | nindent 10 }}
      {{- end }}
      {{- /* An account that the chart creates may not exist yet when this hook runs. */}}
      {{- $account := .Values.serviceAccount | default dict }}
      {{- if and $account.name (not $account.create) }}
      serviceAccountName: {{ $account.name | quote }}
      {{- end }}
      restartPolicy: Never
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 1654
      containers:
        - name: shrink
          {{- include "quorate.image" . | nindent 10 }}
          args:
            - member
            - shrink
            - {{ $replicas | quote }}
            - --from=$(FORMER_replicas)
            - --peer-url={{ $first }}0.{{ $domain }}:2380
            - --timeout=24h
          # Argo CD runs this Job at the installation too. No size has settled then, so the new size takes its place.
          envFrom:
            - prefix: FORMER_
              configMapRef:
                name: {{ .Release.Name }}-size
          env:
            - name: FORMER_replicas
              valueFrom:
                configMapKeyRef:
                  name: {{ .Release.Name }}-settled
                  key: replicas
                  optional: true
            - name: QUORATE_ENDPOINTS
              value: {{ join "," $endpoints | quote }}
            {{- with include "quorate.login" . }}{{ . | trim | nindent 12 }}{{ end }}
            {{- if $secrets.tlsSecret }}
            - name: QUORATE_CACERT
              value: /tls/ca.crt
            - name: QUORATE_CERT
              value: /tls/tls.crt
            - name: QUORATE_KEY
              value: /tls/tls.key
          volumeMounts:
            - name: tls
              mountPath: /tls
              readOnly: true
            {{- end }}
          resources:
            requests:
              cpu: 50m
              memory: 64Mi
            limits:
              memory: 256Mi
      {{- if $secrets.tlsSecret }}
      volumes:
        - name: tls
          secret:
            secretName: {{ $secrets.tlsSecret | quote }}
      {{- end }}
{{- end }}
