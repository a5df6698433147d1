{{- define "quorate.labels" -}}
app.kubernetes.io/name: quorate
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}
{{- define "quorate.scheme" -}}{{ if .Values.tlsSecret }}https{{ else }}http{{ end }}{{- end }}
{{- define "quorate.cluster" -}}
{{- $root := . -}}
{{- range $i := until (int .Values.replicas) -}}
{{- if $i }},{{ end }}{{ $root.Release.Name }}-{{ $i }}={{ include "quorate.scheme" $root }}://{{ $root.Release.Name }}-{{ $i }}.{{ $root.Release.Name }}-members.{{ $root.Release.Namespace }}.svc:2380
{{- end -}}
{{- end }}
{{- define "quorate.clientUrls" -}}
{{- $domain := printf "%s-members.%s.svc" .Release.Name .Release.Namespace -}}
{{- range $i := until (int .Values.replicas) -}}
{{- if $i }},{{ end }}{{ include "quorate.scheme" $ }}://{{ $.Release.Name }}-{{ $i }}.{{ $domain }}:2379
{{- end -}}
{{- end }}
