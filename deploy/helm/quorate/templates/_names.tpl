{{- /* "helm upgrade --reuse-values" passes the values of an older chart, so any value added since may be absent. */ -}}

{{- define "quorate.labels" -}}
app.kubernetes.io/name: quorate
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "quorate.scheme" }}{{ if .Values.tlsSecret }}https{{ else }}http{{ end }}{{ end }}

{{- define "quorate.domain" }}{{ .Release.Name }}-members.{{ .Release.Namespace }}.svc{{ end }}

{{- define "quorate.image" -}}
image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
imagePullPolicy: {{ .Values.image.pullPolicy }}
{{- end }}

{{- /* The optional ports that are open, as a YAML map. An upgrade opens no port that nobody asked for. */ -}}
{{- define "quorate.ports" -}}
{{- $ports := dict "redis" 6379 "kafka" 9092 "dashboard" 2378 }}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name }}
{{- $ports = dict }}
{{- range (first .spec.template.spec.containers).ports }}{{ $_ := set $ports .name .containerPort }}{{ end }}
{{- end }}
{{- range $name := list "redis" "kafka" "s3" "dynamodb" "amqp" "dashboard" }}
{{- $port := index $.Values (print $name "Port") }}
{{- if kindIs "invalid" $port }}{{ $port = get $ports $name }}{{ end }}
{{- if $port }}
{{ $name }}: {{ int $port }}
{{- end }}
{{- end }}
{{- end }}

{{- /* The variables with which a container logs in as root. Chart 0.1.0 had joinSecret, with a key "user". */ -}}
{{- define "quorate.login" -}}
{{- with or .Values.rootSecret .Values.joinSecret }}
- name: QUORATE_USER
{{- if $.Values.rootSecret }}
  value: root
{{- else }}
  valueFrom:
    secretKeyRef:
      name: {{ . | quote }}
      key: user
{{- end }}
- name: QUORATE_PASSWORD
  valueFrom:
    secretKeyRef:
      name: {{ . | quote }}
      key: password
{{- end }}
{{- end }}
