{{/* The prefix of all names. A StatefulSet's name may have 52 characters. */}}
{{- define "barnabas.name" -}}
{{- contains "barnabas" .Release.Name | ternary .Release.Name (printf "%s-barnabas" .Release.Name) | trunc 44 | trimSuffix "-" -}}
{{- end -}}

{{/* The domain in which each node has its pod's name. */}}
{{- define "barnabas.domain" -}}
{{ include "barnabas.name" . }}-nodes.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end -}}

{{- define "barnabas.bootstrap" -}}
{{ include "barnabas.name" . }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}:9092
{{- end -}}

{{/* 16 bytes in base64, the same at each upgrade. */}}
{{- define "barnabas.clusterId" -}}
{{- .Values.clusterId | default (printf "%s/%s" .Release.Namespace .Release.Name | sha256sum | trunc 21 | printf "%sA") -}}
{{- end -}}

{{- define "barnabas.labels" -}}
app.kubernetes.io/name: barnabas
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{- define "barnabas.nodeLabels" -}}
{{ include "barnabas.labels" . }}
app.kubernetes.io/component: node
{{- end -}}

{{- define "barnabas.pod" -}}
automountServiceAccountToken: false
enableServiceLinks: false
securityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
imagePullSecrets: {{ toJson .Values.image.pullSecrets }}
nodeSelector: {{ toJson .Values.nodeSelector }}
tolerations: {{ toJson .Values.tolerations }}
{{- end -}}

{{- define "barnabas.container" -}}
image: {{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion | toString) | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
command: [/barnabas]
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end -}}
