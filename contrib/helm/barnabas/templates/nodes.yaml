{{- $name := include "barnabas.name" . }}
{{- $domain := include "barnabas.domain" . }}
{{- $copies := min 3 (add .Values.replicas .Values.brokers) }}
{{- $voters := list }}
{{- $controllers := list }}
{{- range until (int .Values.replicas) }}
{{- $controllers = append $controllers (printf "%s-%d.%s:9093" $name . $domain) }}
{{- $voters = append $voters (printf "%d@%s" . (last $controllers)) }}
{{- end }}
{{- range $combined := list true false }}
{{- if or $combined $.Values.brokers }}
{{- $pool := ternary "combined" "broker" $combined }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}{{ if not $combined }}-broker{{ end }}
  labels: {{- include "barnabas.nodeLabels" $ | nindent 4 }}
spec:
  serviceName: {{ $name }}-nodes
  replicas: {{ ternary $.Values.replicas $.Values.brokers $combined }}
  ordinals: {start: {{ ternary 0 100 $combined }}}
  # No node is ready before a majority of the controllers runs.
  podManagementPolicy: Parallel
  # A ready broker may still be catching up; a rolling update waits this long for it.
  minReadySeconds: 30
  selector:
    matchLabels:
      {{- include "barnabas.nodeLabels" $ | nindent 6 }}
      barnabas/pool: {{ $pool }}
  template:
    metadata:
      labels:
        {{- include "barnabas.nodeLabels" $ | nindent 8 }}
        barnabas/pool: {{ $pool }}
    spec:
      {{- include "barnabas.pod" $ | nindent 6 }}
      # A controlled shutdown may take five minutes.
      terminationGracePeriodSeconds: 360
      affinity:
        {{- with $.Values.affinity }}
        {{- toYaml . | nindent 8 }}
        {{- else }}
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {{- include "barnabas.nodeLabels" $ | nindent 20 }}
        {{- end }}
      containers:
        - name: barnabas
          {{- include "barnabas.container" $ | nindent 10 }}
          args:
            - server
            - --auto-format
            {{- range $key, $value := $.Values.config }}
            {{- /* toJson writes a large number without an exponent. */}}
            - {{ printf "--override=%s=%s" $key (kindIs "string" $value | ternary (toString $value) (toJson $value)) | quote }}
            {{- end }}
          env:
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: KAFKA_NODE_ID, valueFrom: {fieldRef: {fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']"}}}
            - {name: CLUSTER_ID, value: {{ include "barnabas.clusterId" $ | quote }}}
            {{- if $combined }}
            - {name: KAFKA_PROCESS_ROLES, value: "broker,controller"}
            - {name: KAFKA_INITIAL_CONTROLLERS, value: {{ join "," $voters | quote }}}
            - {name: KAFKA_CONTROLLER_QUORUM_AUTO_JOIN_ENABLE, value: "true"}
            - {name: KAFKA_LISTENERS, value: "PLAINTEXT://:9092,CONTROLLER://:9093"}
            - {name: KAFKA_ADVERTISED_LISTENERS, value: "PLAINTEXT://$(POD_NAME).{{ $domain }}:9092,CONTROLLER://$(POD_NAME).{{ $domain }}:9093"}
            {{- else }}
            - {name: KAFKA_PROCESS_ROLES, value: broker}
            - {name: KAFKA_LISTENERS, value: "PLAINTEXT://:9092"}
            - {name: KAFKA_ADVERTISED_LISTENERS, value: "PLAINTEXT://$(POD_NAME).{{ $domain }}:9092"}
            {{- end }}
            - {name: KAFKA_CONTROLLER_LISTENER_NAMES, value: CONTROLLER}
            - {name: KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS, value: {{ join "," $controllers | quote }}}
            # The root of a volume may have a directory lost+found.
            - {name: KAFKA_LOG_DIRS, value: /data/kafka}
            - {name: KAFKA_DEFAULT_REPLICATION_FACTOR, value: "{{ $copies }}"}
            - {name: KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR, value: "{{ $copies }}"}
            - {name: KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR, value: "{{ $copies }}"}
            - {name: KAFKA_MIN_INSYNC_REPLICAS, value: "{{ max 1 (sub $copies 1) }}"}
            - {name: KAFKA_TRANSACTION_STATE_LOG_MIN_ISR, value: "{{ max 1 (sub $copies 1) }}"}
            - {name: BARNABAS_ADMIN_LISTENER, value: ":9095"}
            {{- with $.Values.env }}{{ toYaml . | nindent 12 }}{{ end }}
          ports:
            - {name: kafka, containerPort: 9092}
            - {name: admin, containerPort: 9095}
            {{- if $combined }}
            - {name: controller, containerPort: 9093}
            {{- end }}
          # Recovering logs after a crash can take minutes.
          startupProbe: {httpGet: {path: /livez, port: admin}, periodSeconds: 2, failureThreshold: 300}
          livenessProbe: {httpGet: {path: /livez, port: admin}, periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 6}
          readinessProbe: {httpGet: {path: /readyz, port: admin}, periodSeconds: 2, timeoutSeconds: 2}
          resources: {{ toJson $.Values.resources }}
          volumeMounts:
            - {name: data, mountPath: /data}
            {{- with $.Values.volumeMounts }}{{ toYaml . | nindent 12 }}{{ end }}
      volumes: {{ toJson $.Values.volumes }}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with $.Values.persistence.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources: {requests: {storage: {{ quote $.Values.persistence.size }}}}
{{- end }}
{{- end }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  labels: {{- include "barnabas.nodeLabels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "barnabas.nodeLabels" . | nindent 6 }}
