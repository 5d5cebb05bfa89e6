{{- if .Values.serviceMonitor.enabled -}}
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
    - {name: rest, port: 8083, targetPort: rest}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "penstock.labels" . | nindent 4 }}
spec:
  selector:
    matchLabels:
      {{- include "penstock.labels" . | nindent 6 }}
      app.kubernetes.io/component: metrics
  endpoints:
    - port: rest
      basicAuth:
        username: {name: {{ .Values.serviceMonitor.secretName | quote }}, key: username}
        password: {name: {{ .Values.serviceMonitor.secretName | quote }}, key: password}
{{- end }}
