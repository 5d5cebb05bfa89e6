{{/* The labels that select all pods of a release. */}}
{{- define "penstock.labels" -}}
app.kubernetes.io/name: penstock
app.kubernetes.io/instance: {{ .Release.Name }}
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

{{/* The spec of a pod. .role is server or worker, .own are its values, and .root is the chart's context. */}}
{{- define "penstock.pod" -}}
{{- $values := .root.Values -}}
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
    args: [{{ .role }}, --config, /etc/penstock/config/{{ .role }}.properties]
    env:
      - name: PENSTOCK_REST_ADVERTISED_HOST_NAME
        valueFrom: {fieldRef: {fieldPath: status.podIP}}
      {{- if eq .role "worker" }}
      - name: ADMIN_PASSWORD
        valueFrom: {secretKeyRef: {name: {{ $values.secretName | quote }}, key: password}}
      - name: PENSTOCK_SASL_JAAS_CONFIG
        value: org.apache.kafka.common.security.scram.ScramLoginModule required username="{{ $values.adminUser }}" password="$(ADMIN_PASSWORD)";
      {{- end }}
      {{- with $values.env }}
      {{- toYaml . | nindent 6 }}
      {{- end }}
    ports:
      - {name: rest, containerPort: 8083}
      {{- if eq .role "server" }}
      - {name: kafka, containerPort: 9092}
      {{- end }}
    # Nothing answers while the broker builds its index again, which reads the whole log.
    startupProbe:
      httpGet: {path: /health/live, port: rest}
      periodSeconds: 2
      failureThreshold: 10800
    livenessProbe:
      httpGet: {path: /health/live, port: rest}
      timeoutSeconds: 10
      failureThreshold: 6
    readinessProbe:
      httpGet: {path: /health/ready, port: rest}
      timeoutSeconds: 10
    resources: {{- toYaml .own.resources | nindent 6 }}
    securityContext:
      readOnlyRootFilesystem: true
      allowPrivilegeEscalation: false
      capabilities: {drop: [ALL]}
    volumeMounts:
      - {name: data, mountPath: /var/lib/penstock}
      - {name: tmp, mountPath: /tmp}
      - {name: config, mountPath: /etc/penstock/config, readOnly: true}
      - {name: secret, mountPath: /etc/penstock/admin, readOnly: true}
      {{- if .own.backupClaimName }}
      - {name: backups, mountPath: /var/backups/penstock}
      {{- end }}
      {{- with $values.volumeMounts }}
      {{- toYaml . | nindent 6 }}
      {{- end }}
volumes:
  - {name: tmp, emptyDir: {}}
  - {name: config, configMap: {name: {{ .root.Release.Name }}}}
  - {name: secret, secret: {secretName: {{ $values.secretName | quote }}, defaultMode: 288}} # 0440
  {{- if eq .role "worker" }}
  - {name: data, emptyDir: {}}
  {{- end }}
  {{- with .own.backupClaimName }}
  - {name: backups, persistentVolumeClaim: {claimName: {{ . | quote }}}}
  {{- end }}
  {{- with $values.volumes }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
{{- end }}
