{{- /* The Services for clients outside Kubernetes: one for each broker, and one for bootstrap. */}}
{{- with $type := include "barnabas.externalType" . }}
{{- include "barnabas.guardExternalValues" $ }}
{{- include "barnabas.guardExternalListener" $ }}
{{- $external := $.Values.external }}
{{- $own := $external.bootstrap | default dict }}
{{- $annotations := dict }}
{{- range $key, $value := $external.annotations }}{{ $_ := set $annotations $key (replace "{id}" "bootstrap" $value) }}{{ end }}
{{- $bootstrap := dict "service" (printf "%s-external" (include "barnabas.name" $)) "nodePort" (include "barnabas.bootstrapNodePort" $)
  "loadBalancerIP" $own.loadBalancerIP "annotations" (mergeOverwrite $annotations ($own.annotations | default dict)) }}
{{- range prepend (include "barnabas.externalBrokers" $ | fromJsonArray) $bootstrap }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ .service }}
  labels: {{- include "barnabas.labels" $ | nindent 4 }}
    app.kubernetes.io/component: external
  annotations: {{ toJson .annotations }}
spec:
  type: {{ $type }}
  externalTrafficPolicy: {{ $external.externalTrafficPolicy | default "Cluster" }}
  {{- with $external.sourceRanges }}
  loadBalancerSourceRanges: {{ toJson . }}
  {{- end }}
  {{- with $external.loadBalancerClass }}
  loadBalancerClass: {{ quote . }}
  {{- end }}
  {{- with .loadBalancerIP }}
  loadBalancerIP: {{ quote . }}
  {{- end }}
  {{- if .pod }}
  # A broker can lead partitions before its pod is ready, and while it stops.
  publishNotReadyAddresses: true
  {{- end }}
  selector: {{- include "barnabas.nodeLabels" $ | nindent 4 }}
    {{- with .pod }}
    statefulset.kubernetes.io/pod-name: {{ . }}
    {{- end }}
  ports:
    - name: kafka
      port: {{ include "barnabas.externalPort" $ }}
      targetPort: external
      {{- with .nodePort }}
      nodePort: {{ . }}
      {{- end }}
{{- end }}
{{- end }}

{{- /* Those of the registry and Connect. */}}
{{- range include "barnabas.externalServices" . | fromJsonArray }}
{{- include "barnabas.guardExternalService" (merge (dict "root" $) .) }}
{{- $external := $.Values.external }}
{{- $type := include "barnabas.externalType" $ }}
{{- $component := .component }}
{{- $annotations := dict }}
{{- range $key, $value := $external.annotations }}{{ $_ := set $annotations $key (replace "{id}" $component $value) }}{{ end }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ .service }}
  labels: {{- include "barnabas.labels" $ | nindent 4 }}
    app.kubernetes.io/component: external
  annotations: {{ mergeOverwrite $annotations (.own.annotations | default dict) | toJson }}
spec:
  type: {{ $type }}
  {{- /* A node port is published with the brokers' machines, which need not run this service. */}}
  externalTrafficPolicy: {{ eq $type "NodePort" | ternary "Cluster" ($external.externalTrafficPolicy | default "Cluster") }}
  {{- with $external.sourceRanges }}
  loadBalancerSourceRanges: {{ toJson . }}
  {{- end }}
  {{- with $external.loadBalancerClass }}
  loadBalancerClass: {{ quote . }}
  {{- end }}
  {{- with .own.loadBalancerIP }}
  loadBalancerIP: {{ quote . }}
  {{- end }}
  selector: {{- include "barnabas.labels" $ | nindent 4 }}
    app.kubernetes.io/component: {{ .component }}
  ports:
    - name: http
      port: {{ .own.port | default .port | int }}
      targetPort: http
      {{- with .own.nodePort }}
      nodePort: {{ int . }}
      {{- end }}
{{- end }}
