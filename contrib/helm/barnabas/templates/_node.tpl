{{/* The chart's variables of a node. It takes root, and pool: "combined" or "broker". */}}
{{- define "barnabas.nodeEnv" -}}
{{- $root := .root }}
{{- $combined := eq .pool "combined" }}
{{- $domain := include "barnabas.domain" $root }}
{{- $copies := include "barnabas.copies" $root }}
{{- $external := include "barnabas.externalType" $root }}
{{- $secured := include "barnabas.secured" $root }}
{{- $client := $secured | empty | ternary "PLAINTEXT" "CLIENT" }}
{{- $listener := "" }}
{{- $advertised := "" }}
{{- if $secured }}
{{- $listener = ",INTERNAL://:9096" }}
{{- $advertised = printf ",INTERNAL://$(POD_NAME).%s:9096" $domain }}
{{- end }}
{{- if $external }}
{{- $listener = print $listener ",EXTERNAL://:" (include "barnabas.externalContainerPort" $root) }}
{{- $advertised = print $advertised ",EXTERNAL://$(POD_EXTERNAL_ADDRESS)" }}
{{- end }}
{{- $voters := list }}
{{- $controllers := list }}
{{- range until (int $root.Values.replicas) }}
{{- $controllers = append $controllers (printf "%s-%d.%s:9093" (include "barnabas.name" $root) . $domain) }}
{{- $voters = append $voters (printf "%d@%s" . (last $controllers)) }}
{{- end }}
- {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
- {name: KAFKA_NODE_ID, valueFrom: {fieldRef: {fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']"}}}
- {name: CLUSTER_ID, value: {{ include "barnabas.clusterId" $root | quote }}}
{{- if $combined }}
- {name: KAFKA_PROCESS_ROLES, value: "broker,controller"}
- {name: KAFKA_INITIAL_CONTROLLERS, value: {{ join "," $voters | quote }}}
- {name: KAFKA_CONTROLLER_QUORUM_AUTO_JOIN_ENABLE, value: "true"}
- {name: KAFKA_LISTENERS, value: "{{ $client }}://:9092,CONTROLLER://:9093{{ $listener }}"}
- {name: KAFKA_ADVERTISED_LISTENERS, value: "{{ $client }}://$(POD_NAME).{{ $domain }}:9092,CONTROLLER://$(POD_NAME).{{ $domain }}:9093{{ $advertised }}"}
{{- else }}
- {name: KAFKA_PROCESS_ROLES, value: broker}
- {name: KAFKA_LISTENERS, value: "{{ $client }}://:9092{{ $listener }}"}
- {name: KAFKA_ADVERTISED_LISTENERS, value: "{{ $client }}://$(POD_NAME).{{ $domain }}:9092{{ $advertised }}"}
{{- end }}
- {name: KAFKA_CONTROLLER_LISTENER_NAMES, value: CONTROLLER}
- {name: KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS, value: {{ join "," $controllers | quote }}}
# The root of a volume may have a directory lost+found.
- {name: KAFKA_LOG_DIRS, value: /data/kafka}
{{- /* The chart knows the number of brokers, whereas a sole voter cannot know that others will come. */}}
- {name: KAFKA_DEFAULT_REPLICATION_FACTOR, value: "{{ $copies }}"}
- {name: KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR, value: "{{ $copies }}"}
- {name: KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR, value: "{{ $copies }}"}
- {name: KAFKA_MIN_INSYNC_REPLICAS, value: "{{ max 1 (sub $copies 1) }}"}
- {name: KAFKA_TRANSACTION_STATE_LOG_MIN_ISR, value: "{{ max 1 (sub $copies 1) }}"}
{{- /* Without the updater, a variable that the earlier chart lacks would restart several nodes at once. */}}
{{- if ne (include "barnabas.updates" $root) "earlier" }}
- {name: KAFKA_SHARE_COORDINATOR_STATE_TOPIC_REPLICATION_FACTOR, value: "{{ $copies }}"}
- {name: KAFKA_SHARE_COORDINATOR_STATE_TOPIC_MIN_ISR, value: "{{ max 1 (sub $copies 1) }}"}
{{- /* A NetworkPolicy cannot close these routes, because Prometheus needs their port. */}}
- {name: BARNABAS_ADMIN_REMOTE_DEBUG_ENABLE, value: "false"}
{{- end }}
- {name: BARNABAS_ADMIN_LISTENER, value: ":9095"}
{{- if include "barnabas.locates" $root }}
{{ include "barnabas.locationEnv" $root }}
{{- end }}
{{- if include "barnabas.topologyKey" $root }}
- {name: KAFKA_BROKER_RACK, value: $(POD_RACK)}
- {name: KAFKA_REPLICA_SELECTOR_CLASS, value: org.apache.kafka.common.replica.RackAwareReplicaSelector}
{{- end }}
{{- if $secured }}
{{ include "barnabas.nodeSecurityEnv" $root }}
{{- else if $external }}
- name: KAFKA_LISTENER_SECURITY_PROTOCOL_MAP
  value: CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT,SASL_SSL:SASL_SSL,EXTERNAL:PLAINTEXT
{{- end }}
{{- end -}}

{{/* The pod template of a node. It takes root and pool. */}}
{{- define "barnabas.nodePod" -}}
{{- $root := .root }}
{{- $combined := eq .pool "combined" }}
{{- $locates := include "barnabas.locates" $root }}
{{- $secured := include "barnabas.secured" $root }}
{{- $scheme := $secured | empty | ternary ($root.Values.probeScheme | default "HTTP") "HTTPS" }}
{{- /* An image that may lack the updater may also ignore the query, which would only restart its pods. */}}
{{- $ready := eq (include "barnabas.updates" $root) "earlier" | ternary "/readyz" "/readyz?caught-up=true" -}}
metadata:
  {{- $labels := printf "%s\nbarnabas/pool: %s%s" (include "barnabas.nodeLabels" $root) .pool (include "barnabas.securityLabel" $root) }}
  {{- include "barnabas.podMetadata" (dict "own" $root.Values "labels" $labels) | nindent 2 }}
spec:
  automountServiceAccountToken: false
  {{- with include "barnabas.nodeAccount" $root }}
  serviceAccountName: {{ quote . }}
  {{- end }}
  {{- include "barnabas.pod" $root | nindent 2 }}
  # A controlled shutdown may take five minutes.
  terminationGracePeriodSeconds: 360
  affinity:
    {{- with $root.Values.affinity }}
    {{- toYaml . | nindent 4 }}
    {{- else }}
    podAntiAffinity:
      preferredDuringSchedulingIgnoredDuringExecution:
        - weight: 100
          podAffinityTerm:
            topologyKey: kubernetes.io/hostname
            labelSelector:
              matchLabels: {{- include "barnabas.nodeLabels" $root | nindent 16 }}
    {{- end }}
  {{- if include "barnabas.topologyKey" $root }}
  {{- include "barnabas.spreadConstraints" (dict "root" $root "labels" $labels "spread" (include "barnabas.spread" $root)) | nindent 2 }}
  {{- end }}
  {{- if $locates }}
  initContainers:
    {{- include "barnabas.locator" (dict "root" $root "pool" .pool "resources" $root.Values.resources) | nindent 4 }}
    {{- if and $secured (include "barnabas.externalType" $root) }}
    {{- include "barnabas.certificateWait" $root | nindent 4 }}
    {{- end }}
  {{- end }}
  containers:
    - name: barnabas
      {{- include "barnabas.container" $root | nindent 6 }}
      args:
        - server
        - --auto-format
        {{- include "barnabas.overrides" $root.Values.config | indent 8 }}
      {{- $set := lookup "apps/v1" "StatefulSet" $root.Release.Namespace (print (include "barnabas.name" $root) (ternary "" "-broker" $combined)) }}
      {{- $live := dig "spec" "template" "spec" "containers" (list dict) $set | first }}
      env: {{ include "barnabas.env" (dict "chart" (include "barnabas.nodeEnv" .) "user" $root.Values.env "live" $live.env) }}
      ports:
        - {name: kafka, containerPort: 9092}
        - {name: admin, containerPort: 9095}
        {{- if $combined }}
        - {name: controller, containerPort: 9093}
        {{- end }}
        {{- if $secured }}
        - {name: internal, containerPort: 9096}
        {{- end }}
        {{- if include "barnabas.externalType" $root }}
        - {name: external, containerPort: {{ include "barnabas.externalContainerPort" $root }}}
        {{- end }}
      # Recovering logs after a crash can take minutes.
      startupProbe: {httpGet: {path: /livez, port: admin, scheme: {{ $scheme }}}, periodSeconds: 2, failureThreshold: 300}
      livenessProbe: {httpGet: {path: /livez, port: admin, scheme: {{ $scheme }}}, periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 6}
      readinessProbe: {httpGet: {path: {{ quote $ready }}, port: admin, scheme: {{ $scheme }}}, periodSeconds: 2, timeoutSeconds: 2}
      resources: {{ toJson $root.Values.resources }}
      volumeMounts:
        - {name: data, mountPath: /data}
        {{- if $locates }}
        - {{ include "barnabas.locationMount" $root }}
        {{- end }}
        {{- if $secured }}
        - {{ include "barnabas.credentialsMount" $root }}
        {{- end }}
        {{- with $root.Values.volumeMounts }}{{ toYaml . | nindent 8 }}{{ end }}
  {{- $volumes := $root.Values.volumes }}
  {{- if $locates }}{{ $volumes = concat (include "barnabas.locatorVolumes" $root | fromYamlArray) ($volumes | default list) }}{{ end }}
  {{- if $secured }}{{ $volumes = prepend ($volumes | default list) (include "barnabas.credentialsVolume" (dict "root" $root "component" "node") | fromJson) }}{{ end }}
  volumes: {{ toJson $volumes }}
{{- end -}}

{{/* Identifies what the StatefulSets are rendered from. */}}
{{- define "barnabas.checksum" -}}
{{ print (include "barnabas.nodePod" (dict "root" . "pool" "combined")) (include "barnabas.nodePod" (dict "root" . "pool" "broker")) .Values.brokers | sha256sum }}
{{- end -}}
