{{- /* Closes the nodes' ports for each other to all but the release. The services' policies are in platform.yaml. */}}
{{- if eq (include "barnabas.nodePolicy" .) "chart" }}
{{- $closed := include "barnabas.closedPorts" . | fromJsonArray }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "barnabas.name" . }}-nodes
  labels: {{- include "barnabas.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "barnabas.nodeLabels" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels: {{- include "barnabas.labels" . | nindent 14 }}
    - ports:
        {{- /* A network plugin without endPort opens only the first port of a range. */}}
        {{- range include "barnabas.listenerPorts" . | fromJsonArray }}
        {{- if not (has . $closed) }}
        - {protocol: TCP, port: {{ . }}}
        {{- end }}
        {{- end }}
        {{- /* The ranges cover listeners that are given by reference, and injected containers. */}}
        {{- $first := 1 }}
        {{- range append $closed "65536" }}
        {{- if lt $first (int .) }}
        - {protocol: TCP, port: {{ $first }}, endPort: {{ sub (int .) 1 }}}
        {{- end }}
        {{- $first = add1 (int .) | int }}
        {{- end }}
      {{- with (.Values.networkPolicy | default dict).allowFrom }}
      from: {{ toJson . }}
      {{- end }}
{{- end }}
