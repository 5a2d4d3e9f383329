{{- if .Values.console.enabled -}}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ include "barnabas.name" . }}-console
  labels: {{- include "barnabas.labels" . | nindent 4 }}
spec:
  replicas: 1
  selector:
    matchLabels:
      {{- include "barnabas.labels" . | nindent 6 }}
      app.kubernetes.io/component: console
  template:
    metadata:
      labels:
        {{- include "barnabas.labels" . | nindent 8 }}
        app.kubernetes.io/component: console
    spec:
      {{- include "barnabas.pod" . | nindent 6 }}
      containers:
        - name: console
          {{- include "barnabas.container" . | nindent 10 }}
          args: [console, --bootstrap-server, {{ include "barnabas.bootstrap" . | quote }}]
          resources:
            requests: {cpu: 50m, memory: 64Mi}
            limits: {memory: 512Mi}
{{- end }}
