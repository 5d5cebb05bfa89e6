{{- $form := include "penstock.form" . -}}
{{- if ne $form "pipeline" -}}
{{- $restartsFor := list .Values.config .Values.workers.config -}}
{{- if eq $form "kafka" -}}
{{- $restartsFor = append $restartsFor .Values.kafka.bootstrapServers -}}
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "penstock.labels" . | nindent 4 }}
spec:
  selector:
    {{- include "penstock.labels" . | nindent 4 }}
    app.kubernetes.io/component: worker
  ports:
    - {name: rest, port: {{ include "penstock.restPort" . }}, targetPort: rest}
---
{{ end -}}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ .Release.Name }}-workers
  labels: {{- include "penstock.labels" . | nindent 4 }}
spec:
  replicas: {{ .Values.workers.replicas }}
  strategy:
    {{- if eq $form "kafka" }}
    type: Recreate # an older worker may not understand what a newer one writes
    {{- else }}
    rollingUpdate: {maxSurge: 1, maxUnavailable: 0}
    {{- end }}
  selector:
    matchLabels:
      {{- include "penstock.labels" . | nindent 6 }}
      app.kubernetes.io/component: worker
  template:
    metadata:
      labels:
        {{- include "penstock.labels" . | nindent 8 }}
        app.kubernetes.io/component: worker
      annotations:
        checksum/config: {{ $restartsFor | toJson | sha256sum | quote }}
    spec: {{- include "penstock.pod" (dict "role" "worker" "own" .Values.workers "root" .) | nindent 6 }}
---
# The server has none, since that would keep its node from being drained.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ .Release.Name }}-workers
  labels: {{- include "penstock.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- include "penstock.labels" . | nindent 6 }}
      app.kubernetes.io/component: worker
{{- end }}
