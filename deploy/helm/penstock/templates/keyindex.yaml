{{- if and (.Values.keyIndex).storage (ne (include "penstock.form" .) "kafka") -}}
# This is no template of the StatefulSet, since Kubernetes would refuse to add one to an existing release.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ .Release.Name }}-key-index
  labels: {{- include "penstock.labels" . | nindent 4 }}
spec: {{- include "penstock.keyIndexClaim" . | nindent 2 }}
{{- end }}
