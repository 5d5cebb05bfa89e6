{{- if eq (include "penstock.form" .) "pipeline" -}}
{{- $pipeline := .Values.pipeline -}}
{{- if not (regexMatch "^(s3|gs|azure)://" (toString $pipeline.state)) -}}
{{- fail "pipeline.state must be the URL of a prefix in an object store, such as s3://state/shop, since the pod keeps no files" -}}
{{- end -}}
{{- $pod := include "penstock.pod" (dict "role" "pipeline" "own" $pipeline "root" .) -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "penstock.labels" . | nindent 4 }}
data:
  pipeline.yaml: {{ kindIs "string" $pipeline.file | ternary $pipeline.file (toYaml $pipeline.file) | toYaml | indent 2 | trim }}
  pipeline.properties: |
    {{- include "penstock.properties" .Values.config | trim | nindent 4 }}
---
{{- if $pipeline.schedule }}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "penstock.labels" . | nindent 4 }}
spec:
  schedule: {{ $pipeline.schedule | quote }}
  concurrencyPolicy: Forbid # a second run would find the first one's lease, and fail
  jobTemplate:
    spec:
      backoffLimit: 1
      activeDeadlineSeconds: {{ $pipeline.deadlineSeconds | default 21600 | int }} # or a pod that can't start would hold up all later runs
      template:
        metadata:
          labels:
            {{- include "penstock.labels" . | nindent 12 }}
            app.kubernetes.io/component: pipeline
        spec:
          restartPolicy: Never
          {{- $pod | nindent 10 }}
{{- else }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "penstock.labels" . | nindent 4 }}
spec:
  replicas: 1
  strategy:
    type: Recreate # a new pod would wait as a standby for the old one, and so never become ready
  selector:
    matchLabels:
      {{- include "penstock.labels" . | nindent 6 }}
      app.kubernetes.io/component: pipeline
  template:
    metadata:
      labels:
        {{- include "penstock.labels" . | nindent 8 }}
        app.kubernetes.io/component: pipeline
      annotations:
        checksum/config: {{ list .Values.config $pipeline.file | toJson | sha256sum | quote }}
    spec: {{- $pod | nindent 6 }}
{{- end }}
{{- end }}
