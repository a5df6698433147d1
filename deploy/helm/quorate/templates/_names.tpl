{{- /* "helm upgrade --reuse-values" passes the values of an older chart, so any value added since may be absent. */ -}}

{{- define "quorate.labels" -}}
app.kubernetes.io/name: quorate
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "quorate.allLabels" -}}
{{ include "quorate.labels" . }}
{{- with .Values.commonLabels }}{{ toYaml . | nindent 0 }}{{ end }}
{{- end }}

{{- /* The Secrets in use, by their values, as a YAML map. With secure=true, secrets.yaml has the unset ones. */ -}}
{{- define "quorate.secrets" -}}
{{- $words := dict "tlsSecret" "tls" "rootSecret" "root" "encryptionKeySecret" "master" "backupKeySecret" "backup" }}
{{- range $value, $word := $words }}
{{- with get $.Values $value | default (and $.Values.secure (printf "%s-secure-%s" $.Release.Name $word)) }}
{{ $value }}: {{ quote . }}
{{- end }}
{{- end }}
{{- end }}

{{- define "quorate.scheme" }}{{ if or .Values.secure .Values.tlsSecret }}https{{ else }}http{{ end }}{{ end }}

{{- define "quorate.domain" }}{{ .Release.Name }}-members.{{ .Release.Namespace }}.svc{{ end }}

{{- define "quorate.image" -}}
{{- if .Values.image.digest -}}
image: "{{ .Values.image.repository }}@{{ .Values.image.digest }}"
{{- else -}}
image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
{{- end }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
{{- end }}

{{- /* The optional ports that are open, as a YAML map. An upgrade opens no port that nobody asked for. */ -}}
{{- define "quorate.ports" -}}
{{- $ports := dict "redis" 6379 "kafka" 9092 "dashboard" 2378 }}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name }}
{{- $ports = dict }}
{{- range (first .spec.template.spec.containers).ports }}{{ $_ := set $ports .name .containerPort }}{{ end }}
{{- end }}
{{- range $name := list "redis" "kafka" "s3" "dynamodb" "amqp" "aws" "registry" "dashboard" }}
{{- $port := index $.Values (print $name "Port") }}
{{- if kindIs "invalid" $port }}{{ $port = get $ports $name }}{{ end }}
{{- if $port }}
{{ $name }}: {{ int $port }}
{{- end }}
{{- end }}
{{- end }}

{{- /* The variables with which a container logs in as root. Chart 0.1.0 had joinSecret, with a key "user". */ -}}
{{- define "quorate.login" -}}
{{- $root := (include "quorate.secrets" . | fromYaml).rootSecret }}
{{- with or $root .Values.joinSecret }}
- name: QUORATE_USER
{{- if $root }}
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

{{- /* The volume of a Secret with keys. The mode is 0440, and the pod's fsGroup gives the server access. */ -}}
{{- define "quorate.keyVolume" -}}
secret:
  secretName: {{ . | quote }}
  defaultMode: 288
  items: [{key: keys, path: keys}]
{{- end }}

{{- /* The ports of QUORATE_KEYSPACE_LISTEN that other pods can reach, as a YAML map. */ -}}
{{- define "quorate.keyspacePorts" -}}
{{- $usual := dict
  "redis" 6379 "rediss" 6379 "redis+cluster" 7000 "rediss+cluster" 7000 "redis+sentinel" 26379 "rediss+sentinel" 26379
  "kafka" 9092 "kafkas" 9092 "s3" 9000 "s3s" 9000 "dynamodb" 8000 "dynamodbs" 8000 "amqp" 5672 "amqps" 5671
  "aws" 4566 "awss" 4566 "schema-registry" 8081 "schema-registrys" 8081 }}
{{- $ports := dict }}
{{- range splitList "," (get (.Values.environment | default dict) "QUORATE_KEYSPACE_LISTEN") }}
{{- $entry := splitList "=" (trim . | lower | trimSuffix "/") }}
{{- $url := splitList "://" (last $entry) }}
{{- $address := last $url }}
{{- $scheme := ternary (first $url) (first $entry) (gt (len $url) 1) }}
{{- $port := regexFind ":[0-9]+$" $address | trimPrefix ":" | default (get $usual $scheme) | toString | atoi }}
{{- /* An address without a host is a loopback address too. */}}
{{- $isLocal := regexMatch "^(localhost|127\\.[0-9.]+|\\[::1\\]|[0-9]*)(:[0-9]+)?$" $address }}
{{- $hasTls := and (gt (len $url) 1) (regexMatch "^(http|redis|kafka|s3|dynamodb|amqp|aws|schema-registry)s" $scheme) }}
{{- if and $.Values.secure (not $isLocal) (not $hasTls) }}
{{- fail (printf "With secure=true, %s in QUORATE_KEYSPACE_LISTEN needs a TLS scheme, such as rediss or https." .) }}
{{- end }}
{{- if and $port (not $isLocal) }}{{ $_ := set $ports (print "keyspace-" $port) $port }}{{ end }}
{{- end }}
{{- toYaml $ports }}
{{- end }}

{{- /* The fields that the pods of the members and of the Job share. */ -}}
{{- define "quorate.placement" -}}
{{- range $name := list "imagePullSecrets" "nodeSelector" "tolerations" "priorityClassName" }}
{{- with get $.Values $name }}
{{ toYaml (dict $name .) }}
{{- end }}
{{- end }}
{{- end }}
