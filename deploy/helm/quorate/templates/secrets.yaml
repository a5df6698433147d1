{{- /* The Secrets of secure=true. src/Quorate.Server/Host/StatefulSet.md explains why nothing can replace them. */}}
{{- $installed := lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name }}
{{- if and (dig "metadata" "annotations" "quorate/secure" "" $installed) (not .Values.secure) }}
{{- fail "The release was installed with secure=true, and its members need their keys. Add --set secure=true." }}
{{- end }}
{{- range $value, $name := include "quorate.secrets" . | fromYaml }}
{{- if not (get $.Values $value) }}
{{- $data := (lookup "v1" "Secret" $.Release.Namespace $name).data }}
{{- if $data }}
{{- else if $.Release.IsUpgrade }}
{{- $advice := "Choose secure=true at the installation. For a dry run, use --dry-run=server." }}
{{- fail (printf "An upgrade creates no keys, so restore the Secret %s or set %s. %s" $name $value $advice) }}
{{- else if eq $value "tlsSecret" }}
{{- $service := printf "%s.%s.svc" $.Release.Name $.Release.Namespace }}
{{- $hosts := list (print "*." (include "quorate.domain" $)) $service (print $service ".cluster.local") }}
{{- $hosts = concat $hosts (list (include "quorate.domain" $) $.Release.Name "localhost") }}
{{- $ca := genCAWithKey (print $.Release.Name " CA") 3650 (genPrivateKey "ecdsa") }}
{{- $pair := genSignedCertWithKey $.Release.Name (list "127.0.0.1") $hosts 3650 $ca (genPrivateKey "ecdsa") }}
{{- $data = dict "ca.crt" (b64enc $ca.Cert) "tls.crt" (b64enc $pair.Cert) "tls.key" (b64enc $pair.Key) }}
{{- else if eq $value "rootSecret" }}
{{- $data = dict "password" (randAlphaNum 32 | b64enc) }}
{{- else }}
{{- $data = dict "keys" (print (randBytes 32) "\n" | b64enc) }}
{{- end }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name | quote }}
  labels: {{- include "quorate.allLabels" $ | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep
immutable: true
data: {{- toYaml $data | nindent 2 }}
{{- end }}
{{- end }}
