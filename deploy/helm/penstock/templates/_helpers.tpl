{{/* The labels that select all pods of a release. */}}
{{- define "penstock.labels" -}}
app.kubernetes.io/name: penstock
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{/*
The form of a release: pipeline, kafka or server. Here and elsewhere, a section in parentheses may be missing, since
helm upgrade --reuse-values has only the values of the earlier chart.
*/}}
{{- define "penstock.form" -}}
{{- if and (.Values.pipeline).file (.Values.kafka).bootstrapServers -}}
{{- fail "pipeline.file and kafka.bootstrapServers exclude each other. To run a pipeline on Kafka, remove pipeline.file, and use penstock pipeline apply" -}}
{{- else if (.Values.pipeline).file -}}
pipeline
{{- else if or (.Values.pipeline).state (.Values.pipeline).schedule -}}
{{- fail "pipeline.file is missing. Put the pipeline file into the values, or add --set-file pipeline.file=FILE" -}}
{{- else if (.Values.kafka).bootstrapServers -}}
kafka
{{- else -}}
server
{{- end -}}
{{- end }}

{{/* The spec of a claim for Iceberg's index of keys. */}}
{{- define "penstock.keyIndexClaim" -}}
accessModes: [ReadWriteOnce]
resources: {requests: {storage: {{ .Values.keyIndex.storage | quote }}}}
{{- with .Values.keyIndex.storageClassName }}
storageClassName: {{ . | quote }}
{{- end }}
{{- end }}

{{/* The host name of the server. */}}
{{- define "penstock.host" -}}
{{ .Release.Name }}.{{ .Release.Namespace }}.svc
{{- end }}

{{/* A map as the lines of a properties file. */}}
{{- define "penstock.properties" -}}
{{- range $key, $value := . }}
{{ $key }}={{ kindIs "float64" $value | ternary (toJson $value) (toString $value) | replace "\\" "\\\\" | replace "\n" "\\n" }}
{{- end }}
{{- end }}

{{/* true if a server and workers serve TLS, and otherwise nothing. An upgrade does not replace pods by ones that can't start. */}}
{{- define "penstock.hasTLS" -}}
{{- $remedy := "Create a Secret with a certificate as docs/operation/kubernetes.md says, and set tls.enabled=true and tls.secretName. To keep plain text, set tls.enabled=false" -}}
{{- if eq (include "penstock.form" .) "pipeline" -}}
{{- else if not (hasKey (.Values.tls | default dict) "enabled") -}}
{{- fail (print "Logins need TLS. " $remedy) -}}
{{- else if .Values.tls.enabled -}}
{{- $secret := required (print "tls.secretName is missing. " $remedy) .Values.tls.secretName -}}
{{- if and .Release.IsUpgrade (lookup "v1" "Service" .Release.Namespace .Release.Name) (not (lookup "v1" "Secret" .Release.Namespace $secret)) -}}
{{- fail (printf "Logins need TLS, and the Secret %s is missing. %s" $secret $remedy) -}}
{{- end -}}
true
{{- end -}}
{{- end }}

{{/* The ports on which other pods reach the REST API and the broker. */}}
{{- define "penstock.restPort" -}}
{{ include "penstock.hasTLS" . | empty | ternary 8083 8443 }}
{{- end }}

{{- define "penstock.kafkaPort" -}}
{{ include "penstock.hasTLS" . | empty | ternary 9092 9093 }}
{{- end }}
