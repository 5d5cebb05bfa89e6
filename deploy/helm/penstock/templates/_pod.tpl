{{/* The spec of a pod. .role is server, worker or pipeline, .own are its values, and .root is the chart's context. */}}
{{- define "penstock.pod" -}}
{{- $values := .root.Values -}}
{{- $isPipeline := eq .role "pipeline" -}}
# Kubernetes would add variables such as PENSTOCK_PORT, which the server would take for settings.
enableServiceLinks: false
automountServiceAccountToken: {{ $values.automountServiceAccountToken }}
{{- with $values.serviceAccountName }}
serviceAccountName: {{ . | quote }}
{{- end }}
terminationGracePeriodSeconds: 90
securityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
{{- with $values.imagePullSecrets }}
imagePullSecrets: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .own.nodeSelector }}
nodeSelector: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .own.tolerations }}
tolerations: {{- toYaml . | nindent 2 }}
{{- end }}
containers:
  - name: penstock
    image: {{ $values.image | quote }}
    {{- include (ternary "penstock.sync" "penstock.node" $isPipeline) . | nindent 4 }}
    env:
      {{- include (ternary "penstock.syncEnv" "penstock.nodeEnv" $isPipeline) . | nindent 6 }}
      {{- if ($values.keyIndex).storage }}
      - {name: XDG_CACHE_HOME, value: /var/cache/penstock}
      {{- end }}
      {{- with $values.env }}
      {{- toYaml . | nindent 6 }}
      {{- end }}
    {{- with $values.envFrom }}
    envFrom: {{- toYaml . | nindent 6 }}
    {{- end }}
    resources: {{- toYaml .own.resources | nindent 6 }}
    securityContext:
      readOnlyRootFilesystem: true
      allowPrivilegeEscalation: false
      capabilities: {drop: [ALL]}
    volumeMounts:
      - {name: data, mountPath: /var/lib/penstock}
      - {name: tmp, mountPath: /tmp}
      - {name: config, mountPath: /etc/penstock/config, readOnly: true}
      {{- if not $isPipeline }}
      - {name: secret, mountPath: /etc/penstock/admin, readOnly: true}
      {{- end }}
      {{- if include "penstock.hasTLS" .root }}
      - {name: certificate, mountPath: /etc/penstock/certificate, readOnly: true}
      {{- end }}
      {{- if ($values.keyIndex).storage }}
      - {name: key-index, mountPath: /var/cache/penstock}
      {{- end }}
      {{- if .own.backupClaimName }}
      - {name: backups, mountPath: /var/backups/penstock}
      {{- end }}
      {{- with $values.volumeMounts }}
      {{- toYaml . | nindent 6 }}
      {{- end }}
volumes:
  - {name: tmp, emptyDir: {}}
  - {name: config, configMap: {name: {{ .root.Release.Name }}}}
  {{- if and (eq .role "worker") (eq (include "penstock.form" .root) "server") }}
  - {name: secret, secret: {secretName: {{ $values.secretName | quote }}, defaultMode: 288, items: [{key: secrets.key, path: secrets.key}]}} # 0440
  {{- else if not $isPipeline }}
  - {name: secret, secret: {secretName: {{ $values.secretName | quote }}, defaultMode: 288}} # 0440
  {{- end }}
  {{- if include "penstock.hasTLS" .root }}
  # cert-manager also stores the key as tls.key, which the connectors of tenants could read.
  - {name: certificate, secret: {secretName: {{ $values.tls.secretName | quote }}, defaultMode: 288, items: [{key: tls-combined.pem, path: tls-combined.pem}, {key: ca.crt, path: ca.crt}]}}
  {{- end }}
  {{- if ne .role "server" }}
  - {name: data, emptyDir: {}}
  {{- end }}
  {{- if and ($values.keyIndex).storage (eq .role "worker") }}
  - name: key-index
    ephemeral:
      volumeClaimTemplate:
        spec: {{- include "penstock.keyIndexClaim" .root | nindent 10 }}
  {{- else if ($values.keyIndex).storage }}
  - {name: key-index, persistentVolumeClaim: {claimName: {{ .root.Release.Name }}-key-index}}
  {{- end }}
  {{- with .own.backupClaimName }}
  - {name: backups, persistentVolumeClaim: {claimName: {{ . | quote }}}}
  {{- end }}
  {{- with $values.volumes }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
{{- end }}

{{/* The command, the ports and the probes of a server or a worker. */}}
{{- define "penstock.node" -}}
{{- $port := include "penstock.hasTLS" .root | empty | ternary "port: rest" "port: rest, scheme: HTTPS" -}}
args: [{{ .role }}, --config, /etc/penstock/config/{{ .role }}.properties]
ports:
  - {name: rest, containerPort: {{ include "penstock.restPort" .root }}}
  {{- if eq .role "server" }}
  - {name: kafka, containerPort: {{ include "penstock.kafkaPort" .root }}}
  {{- end }}
# Nothing answers while the broker builds its index again, which reads the whole log.
startupProbe:
  httpGet: {path: /health/live, {{ $port }}}
  periodSeconds: 2
  failureThreshold: 10800
{{ include "penstock.probes" $port }}
{{- end }}

{{/* The variables of a server or a worker. */}}
{{- define "penstock.nodeEnv" -}}
{{- $values := .root.Values -}}
- name: PENSTOCK_REST_ADVERTISED_HOST_NAME
  valueFrom: {fieldRef: {fieldPath: status.podIP}}
{{- if ne (include "penstock.form" .root) "kafka" }}
{{- if eq .role "worker" }}
- name: ADMIN_PASSWORD
  valueFrom: {secretKeyRef: {name: {{ $values.secretName | quote }}, key: password}}
- name: PENSTOCK_SASL_JAAS_CONFIG
  value: org.apache.kafka.common.security.scram.ScramLoginModule required username="{{ $values.adminUser }}" password="$(ADMIN_PASSWORD)";
{{- end }}
{{- else if $values.kafka.secretName }}
- name: KAFKA_USERNAME
  valueFrom: {secretKeyRef: {name: {{ $values.kafka.secretName | quote }}, key: username}}
- name: KAFKA_SASL_SECRET
  valueFrom: {secretKeyRef: {name: {{ $values.kafka.secretName | quote }}, key: password}}
- name: PENSTOCK_SASL_JAAS_CONFIG
  value: org.apache.kafka.common.security.scram.ScramLoginModule required username="$(KAFKA_USERNAME)" password="$(KAFKA_SASL_SECRET)";
{{- end }}
{{- end }}

{{/* The command of a pipeline. Unless that ends by itself, it has a port for probes and metrics, and its API stays on loopback. */}}
{{- define "penstock.sync" -}}
args:
  - sync
  - --file=/etc/penstock/config/pipeline.yaml
  - --config=/etc/penstock/config/pipeline.properties
  - {{ printf "--data-dir=%s" .own.state | quote }}
  - --log-level=info
  - {{ .own.schedule | empty | ternary "--probe-listen=:8084" "--once" }}
  {{- range .own.args }}
  - {{ . | quote }}
  {{- end }}
{{- if not .own.schedule }}
ports:
  - {name: probes, containerPort: 8084}
{{ include "penstock.probes" "port: probes" }}
{{- end }}
{{- end }}

{{/* The variables of a pipeline. With this one, the commands of kubectl exec find its API. */}}
{{- define "penstock.syncEnv" -}}
- {name: PENSTOCK_URL, value: "http://127.0.0.1:8083"}
{{- end }}

{{/* The probes. Its argument has their port, and their scheme if that is not HTTP. */}}
{{- define "penstock.probes" -}}
livenessProbe:
  httpGet: {path: /health/live, {{ . }}}
  timeoutSeconds: 10
  failureThreshold: 6
readinessProbe:
  httpGet: {path: /health/ready, {{ . }}}
  timeoutSeconds: 10
{{- end }}
