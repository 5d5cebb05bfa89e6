{{- if eq (include "penstock.form" .) "server" -}}
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "penstock.labels" . | nindent 4 }}
spec:
  # A server with a full disk is not ready. Clients must still reach it, to read and to delete topics.
  publishNotReadyAddresses: true
  selector:
    {{- include "penstock.labels" . | nindent 4 }}
    app.kubernetes.io/component: server
  ports:
    - {name: rest, port: {{ include "penstock.restPort" . }}, targetPort: rest}
    - {name: kafka, port: {{ include "penstock.kafkaPort" . }}, targetPort: kafka}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "penstock.labels" . | nindent 4 }}
spec:
  replicas: 1 # a second one would be another broker with other data
  serviceName: {{ .Release.Name }}
  podManagementPolicy: Parallel # otherwise a pod that is not ready would never get a mended configuration
  selector:
    matchLabels:
      {{- include "penstock.labels" . | nindent 6 }}
      app.kubernetes.io/component: server
  template:
    metadata:
      labels:
        {{- include "penstock.labels" . | nindent 8 }}
        app.kubernetes.io/component: server
      annotations:
        checksum/config: {{ list .Values.adminUser .Values.config .Values.server.config | toJson | sha256sum | quote }}
    spec: {{- include "penstock.pod" (dict "role" "server" "own" .Values.server "root" .) | nindent 6 }}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: {{ .Values.server.storage | quote }}}}
        {{- with .Values.server.storageClassName }}
        storageClassName: {{ . | quote }}
        {{- end }}
{{- end }}
