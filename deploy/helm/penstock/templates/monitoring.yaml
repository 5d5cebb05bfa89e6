{{- if and .Values.serviceMonitor.enabled (not (.Values.pipeline).schedule) -}}
{{- $form := include "penstock.form" . -}}
# Each node reports only itself, so this service lists them all.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-metrics
  labels:
    {{- include "penstock.labels" . | nindent 4 }}
    app.kubernetes.io/component: metrics
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "penstock.labels" . | nindent 4 }}
  ports:
    {{- if eq $form "pipeline" }}
    - {name: probes, port: 8084, targetPort: probes}
    {{- else }}
    - {name: rest, port: {{ include "penstock.restPort" . }}, targetPort: rest}
    {{- end }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "penstock.labels" . | nindent 4 }}
spec:
  {{- if ne $form "server" }}
  jobLabel: app.kubernetes.io/name # the rule PenstockDown covers jobs with penstock in their names
  {{- end }}
  selector:
    matchLabels:
      {{- include "penstock.labels" . | nindent 6 }}
      app.kubernetes.io/component: metrics
  endpoints:
    {{- if eq $form "pipeline" }}
    - port: probes
    {{- else }}
    - port: rest
      {{- if include "penstock.hasTLS" . }}
      scheme: https
      tlsConfig:
        serverName: {{ include "penstock.host" . }}
        ca: {secret: {name: {{ .Values.tls.secretName | quote }}, key: ca.crt}}
      {{- end }}
      basicAuth:
        username: {name: {{ .Values.serviceMonitor.secretName | quote }}, key: username}
        password: {name: {{ .Values.serviceMonitor.secretName | quote }}, key: password}
    {{- end }}
{{- end }}
