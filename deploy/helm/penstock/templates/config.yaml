{{- $form := include "penstock.form" . -}}
{{- if ne $form "pipeline" -}}
{{- $host := include "penstock.host" . -}}
{{- $hosts := list .Release.Name (printf "%s.%s" .Release.Name .Release.Namespace) $host (printf "%s.cluster.local" $host) -}}
{{- $common := dict
  "listeners" "http://0.0.0.0:8083"
  "rest.allowed.hosts" (join "," $hosts)
  "secrets.key.file" "/etc/penstock/admin/secrets.key" -}}
{{- $firstUser := dict
  "bootstrap.user" .Values.adminUser
  "bootstrap.password.file" "/etc/penstock/admin/password" -}}
{{- $server := dict
  "broker.listeners" "SASL_PLAINTEXT://0.0.0.0:9092"
  "broker.advertised.listeners" (printf "SASL_PLAINTEXT://%s:9092" $host) -}}
{{- if .Values.server.backupClaimName }}
{{- $_ := set $server "broker.backup.dirs" "/var/backups/penstock" }}
{{- end }}
{{- $worker := dict
  "bootstrap.servers" (printf "%s:9092" $host)
  "security.protocol" "SASL_PLAINTEXT"
  "sasl.mechanism" "SCRAM-SHA-512"
  "rest.authentication" "basic" -}}
{{- if include "penstock.hasTLS" . }}
{{- $certificate := "/etc/penstock/certificate/tls-combined.pem" }}
{{- $authority := "/etc/penstock/certificate/ca.crt" }}
{{- /* The plain listeners are for kubectl exec and port-forward. Workers call each other at addresses that no certificate has. */}}
{{- $common = mergeOverwrite $common (dict
  "listeners" "https://0.0.0.0:8443,http://127.0.0.1:8083"
  "listeners.https.ssl.keystore.location" $certificate
  "listeners.https.ssl.truststore.location" $authority
  "listeners.https.ssl.endpoint.identification.algorithm" "") }}
{{- $server = mergeOverwrite $server (dict
  "broker.listeners" "SASL_SSL://0.0.0.0:9093,SASL_PLAINTEXT://127.0.0.1:9092"
  "broker.advertised.listeners" (printf "SASL_SSL://%s:9093,SASL_PLAINTEXT://127.0.0.1:9092" $host)
  "broker.ssl.keystore.location" $certificate) }}
{{- $worker = mergeOverwrite $worker (dict
  "bootstrap.servers" (printf "%s:9093" $host)
  "security.protocol" "SASL_SSL"
  "ssl.truststore.location" $authority) }}
{{- end }}
{{- if eq $form "kafka" }}
{{- $worker = merge (dict "bootstrap.servers" .Values.kafka.bootstrapServers) $firstUser }}
{{- end -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "penstock.labels" . | nindent 4 }}
data:
  {{- if eq $form "server" }}
  server.properties: |
    {{- include "penstock.properties" (mergeOverwrite dict $common $firstUser $server .Values.config .Values.server.config) | trim | nindent 4 }}
  {{- end }}
  worker.properties: |
    {{- include "penstock.properties" (mergeOverwrite dict $common $worker .Values.config .Values.workers.config) | trim | nindent 4 }}
{{- end }}
