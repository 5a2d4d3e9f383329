{{- /* Objects of the Prometheus operator. The ServiceMonitors of the nodes, the backup and the standby are beside their Services. */}}
{{- $name := include "barnabas.name" . }}
{{- $connect := .Values.connect | default dict }}
{{- $monitors := .Values.serviceMonitor }}
{{- if and $monitors.enabled $monitors.connect $connect.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ $name }}-connect
  labels: {{- include "barnabas.monitorLabels" . | nindent 4 }}
spec:
  selector:
    matchLabels: {{- include "barnabas.labels" . | nindent 6 }}
      app.kubernetes.io/component: connect
  endpoints:
    - {{ include "barnabas.scrape" (dict "root" . "port" "http" "host" (print $name "-connect") "scheme" ($connect.probeScheme | default "HTTP")) }}
{{- end }}
{{- if (.Values.prometheusRule | default dict).enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}
  labels: {{- include "barnabas.monitorLabels" . | nindent 4 }}
spec: {{ .Files.Get "alerts.yml" | fromYaml | toJson }}
{{- end }}

{{- /* A Prometheus may select its monitors and rules by label. */}}
{{- define "barnabas.monitorLabels" -}}
{{ include "barnabas.labels" . }}
{{- range $key, $value := .Values.serviceMonitor.labels }}
{{ quote $key }}: {{ quote $value }}
{{- end }}
{{- end -}}
