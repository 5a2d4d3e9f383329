{{- /* Connect, the schema registry, the REST proxy, the backup, the standby and the console. helm upgrade --reuse-values omits new defaults, so any value may be absent. */}}
{{- $name := include "barnabas.name" . }}
{{- $bootstrap := include "barnabas.bootstrap" . }}
{{- $secured := include "barnabas.secured" . }}
{{- $kafkaLogins := include "barnabas.kafkaLogins" . | fromJsonArray }}
{{- $outside := list }}
{{- range include "barnabas.externalServices" . | fromJsonArray }}{{ $outside = append $outside .component }}{{ end }}
{{- $services := list
  (dict "value" "connect" "component" "connect" "command" "connect-distributed" "port" 8083 "memory" "1Gi" "forNamespace" (has "connect" $kafkaLogins))
  (dict "value" "schemaRegistry" "component" "schema-registry" "command" "schema-registry" "port" 8081 "memory" "512Mi" "forNamespace" true)
  (dict "value" "restProxy" "component" "rest-proxy" "command" "rest-proxy" "port" 8082 "memory" "512Mi" "forNamespace" true "sticky" true)
  (dict "value" "backup" "component" "backup" "command" "backup" "port" 8084 "memory" "1Gi" "usesStore" true)
  (dict "value" "standby" "component" "standby" "command" "standby" "port" 8085 "memory" "1Gi" "usesStore" true)
  (dict "value" "console" "component" "console" "command" "console" "port" 8080 "memory" "512Mi" "sticky" true) }}
{{- $urls := dict }}
{{- range $services }}
{{- $_ := set . "own" (get $.Values .value | default dict | deepCopy) }}
{{- if and .usesStore (not .own.serviceAccountName) }}{{ $_ := set .own "serviceAccountName" (printf "%s-%s" $name .component) }}{{ end }}
{{- $_ := set . "racked" (include "barnabas.rackedServices" $ | fromYamlArray | has .value) }}
{{- if and .racked (not .own.serviceAccountName) }}{{ $_ := set .own "serviceAccountName" (include "barnabas.locatorAccount" $) }}{{ end }}
{{- $_ := set . "scheme" ($secured | empty | ternary (.own.probeScheme | default "HTTP") "HTTPS") }}
{{- if .own.enabled }}
{{- $_ := set $urls .value (printf "%s://%s-%s.%s.svc.%s:%d" (lower .scheme) $name .component $.Release.Namespace $.Values.clusterDomain .port) }}
{{- end }}
{{- end }}

{{- range $services }}
{{- if .own.enabled }}
{{- $own := .own }}
{{- $labels := printf "%s\napp.kubernetes.io/component: %s" (include "barnabas.labels" $) .component }}
{{- $listener := printf "%s://:%d" (lower .scheme) .port }}
{{- $config := deepCopy ($own.config | default dict) }}
{{- $exposed := or (ne .value "console") $own.service }}
{{- $resources := $own.resources | default (dict "requests" (dict "cpu" "50m" "memory" "64Mi") "limits" (dict "memory" .memory)) }}
{{- $mounts := $own.volumeMounts | default list }}
{{- $volumes := $own.volumes | default list }}
{{- if .racked }}
{{- $mounts = prepend $mounts (include "barnabas.locationMount" $ | fromYaml) }}
{{- $volumes = concat (include "barnabas.locatorVolumes" $ | fromYamlArray) $volumes }}
{{- end }}
{{- $selector := print $labels (include "barnabas.securityLabel" $) }}
{{- if $secured }}
{{- $mounts = prepend $mounts (include "barnabas.credentialsMount" $ | fromYaml) }}
{{- $volumes = prepend $volumes (include "barnabas.credentialsVolume" (dict "root" $ "component" .component) | fromJson) }}
{{- end }}
{{- $podLabels := $selector }}
{{- if has .component $kafkaLogins }}
{{- $podLabels = print $selector "\nbarnabas/logins: kafka" }}
{{- if eq .value "connect" }}
{{- $owners := include "barnabas.ownerVolumes" $ | fromJson }}
{{- $mounts = concat $mounts $owners.mounts }}
{{- $volumes = concat $volumes $owners.volumes }}
{{- end }}
{{- end }}
{{- if eq .value "console" }}
{{- if and $exposed (not $secured) (not (get $config "authentication.method")) }}
{{- fail "console.service needs authentication.method in console.config: BASIC, KAFKA, OIDC, or NONE to give every visitor full access" }}
{{- end }}
{{- $defaults := dict "bootstrap.servers" $bootstrap "schema.registry.url" $urls.schemaRegistry "connect.url" $urls.connect "backup.url" $urls.backup "standby.url" $urls.standby "listeners" (ternary $listener "" (not (not $exposed))) }}
{{- if $exposed }}{{ $_ := set $defaults "host.name" (print $name "-console") }}{{ end }}
{{- if .racked }}{{ $_ := set $defaults "client.client.rack" "$(POD_RACK)" }}{{ end }}
{{- if $secured }}{{ $defaults = merge $defaults (include "barnabas.consoleSecurity" (dict "urls" $urls "exposed" $exposed) | fromJson) }}{{ end }}
{{- /* Each named cluster has its own addresses. */}}
{{- if get $config "clusters" }}{{ $defaults = pick $defaults "listeners" "host.name" "authentication.method" "ssl.keystore.location" "ssl.truststore.location" }}{{ end }}
{{- range $key, $value := $defaults }}
{{- if and $value (not (hasKey $config $key)) }}{{ $_ := set $config $key $value }}{{ end }}
{{- end }}
{{- else if or (hasKey $config "bootstrap.servers") (hasKey $config "kafkastore.bootstrap.servers") }}
{{- fail (printf "set the bootstrap servers in %s.env: in config they would turn off all variables" .value) }}
{{- end }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}-{{ .component }}
  labels: {{- include "barnabas.labels" $ | nindent 4 }}
spec:
  replicas: {{ dig "replicas" 1 $own }}
  {{- if eq .value "backup" }}
  # Only one instance can write the backup.
  strategy: {type: Recreate}
  {{- end }}
  selector:
    matchLabels: {{- $selector | nindent 6 }}
  template:
    metadata:
      {{- include "barnabas.podMetadata" (dict "own" $own "labels" $podLabels) | nindent 6 }}
    spec:
      automountServiceAccountToken: false
      {{- with $own.serviceAccountName }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      {{- include "barnabas.pod" $ | nindent 6 }}
      {{- with $own.affinity }}
      affinity: {{ toJson . }}
      {{- end }}
      {{- if eq .value "connect" }}
      # The tasks flush and commit their offsets.
      terminationGracePeriodSeconds: 120
      {{- end }}
      {{- if .racked }}
      {{- include "barnabas.spreadConstraints" (dict "root" $ "labels" $labels "spread" "preferred") | nindent 6 }}
      initContainers:
        {{- include "barnabas.locator" (dict "root" $ "resources" $resources) | nindent 8 }}
      {{- end }}
      containers:
        - name: {{ .component }}
          {{- include "barnabas.container" $ | nindent 10 }}
          args:
            - {{ .command }}
            {{- include "barnabas.overrides" $config | indent 12 }}
          {{- $env := include (printf "barnabas.%sEnv" .value) (dict "name" $name "bootstrap" $bootstrap "listener" $listener "registry" $urls.schemaRegistry "store" $own.store "racked" .racked) }}
          {{- if .racked }}{{ $env = printf "%s\n%s" (trimSuffix "[]" $env) (include "barnabas.locationEnv" $) }}{{ end }}
          {{- if and $secured (ne .value "console") }}{{ $env = print $env (include "barnabas.serviceSecurityEnv" (dict "root" $ "component" .component "registry" $urls.schemaRegistry)) }}{{ end }}
          env: {{ include "barnabas.env" (dict "chart" $env "user" $own.env) }}
          envFrom: {{ toJson ($own.envFrom | default list) }}
          {{- if $exposed }}
          ports:
            - {name: http, containerPort: {{ .port }}}
          # A service listens once it has reached the brokers and read its topics.
          startupProbe: {httpGet: {path: /livez, port: http, scheme: {{ .scheme }}}, periodSeconds: 2, failureThreshold: 300}
          livenessProbe: {httpGet: {path: /livez, port: http, scheme: {{ .scheme }}}, periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 6}
          readinessProbe: {httpGet: {path: /readyz, port: http, scheme: {{ .scheme }}}, periodSeconds: 5, timeoutSeconds: 5}
          {{- end }}
          resources: {{ toJson $resources }}
          volumeMounts: {{ toJson $mounts }}
      volumes: {{ toJson $volumes }}
{{- if $exposed }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-{{ .component }}
  labels: {{- $labels | nindent 4 }}
spec:
  selector: {{- $labels | nindent 4 }}
  {{- if .sticky }}
  # Consumer instances and sessions are in the memory of one pod.
  sessionAffinity: ClientIP
  {{- end }}
  {{- if .usesStore }}
  # The status and the metrics matter most while the service fails.
  publishNotReadyAddresses: true
  {{- end }}
  ports:
    - {name: http, port: {{ .port }}}
{{- /* The routes of the backup and the standby change nothing, and Prometheus must reach them, as it does the nodes'. */}}
{{- /* A secured Connect asks for a login, and its metrics must reach a Prometheus whose namespace the chart does not know. */}}
{{- $isScraped := or .usesStore (and (eq .value "connect") $secured $.Values.serviceMonitor.enabled $.Values.serviceMonitor.connect) }}
{{- /* Outside clients arrive with the addresses of machines or load balancers, which the chart does not know either. */}}
{{- if or (not (or $isScraped (has .component $outside))) (hasKey $own "allowFrom") }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}-{{ .component }}
  labels: {{- include "barnabas.labels" $ | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- $labels | nindent 6 }}
  ingress:
    - from:
        - podSelector:
            matchLabels: {{- include "barnabas.labels" $ | nindent 14 }}
        {{- if and .forNamespace (not (hasKey $own "allowFrom")) }}
        - podSelector: {}
        {{- end }}
        {{- with $own.allowFrom }}{{ toYaml . | nindent 8 }}{{ end }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{- /* The chart's variables of each service. A replication factor of -1 is the brokers' default. */}}
{{- define "barnabas.connectEnv" }}
- {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
- {name: CONNECT_BOOTSTRAP_SERVERS, value: {{ quote .bootstrap }}}
- {name: CONNECT_LISTENERS, value: {{ quote .listener }}}
- {name: CONNECT_REST_ADVERTISED_HOST_NAME, value: $(POD_IP)}
{{- if .racked }}
- {name: CONNECT_CONSUMER_CLIENT_RACK, value: $(POD_RACK)}
{{- end }}
- {name: CONNECT_GROUP_ID, value: connect}
- {name: CONNECT_CONFIG_STORAGE_TOPIC, value: _connect-configs}
- {name: CONNECT_OFFSET_STORAGE_TOPIC, value: _connect-offsets}
- {name: CONNECT_STATUS_STORAGE_TOPIC, value: _connect-status}
- {name: CONNECT_CONFIG_STORAGE_REPLICATION_FACTOR, value: "-1"}
- {name: CONNECT_OFFSET_STORAGE_REPLICATION_FACTOR, value: "-1"}
- {name: CONNECT_STATUS_STORAGE_REPLICATION_FACTOR, value: "-1"}
- {name: CONNECT_KEY_CONVERTER, value: org.apache.kafka.connect.json.JsonConverter}
- {name: CONNECT_VALUE_CONVERTER, value: org.apache.kafka.connect.json.JsonConverter}
{{- end }}

{{- define "barnabas.schemaRegistryEnv" }}
- {name: SCHEMA_REGISTRY_KAFKASTORE_BOOTSTRAP_SERVERS, value: {{ quote .bootstrap }}}
{{- if .racked }}
- {name: SCHEMA_REGISTRY_KAFKASTORE_CLIENT_RACK, value: $(POD_RACK)}
{{- end }}
- {name: SCHEMA_REGISTRY_LISTENERS, value: {{ quote .listener }}}
- {name: SCHEMA_REGISTRY_KAFKASTORE_TOPIC_REPLICATION_FACTOR, value: "-1"}
{{- end }}

{{- define "barnabas.restProxyEnv" }}
- {name: KAFKA_REST_BOOTSTRAP_SERVERS, value: {{ quote .bootstrap }}}
- {name: KAFKA_REST_LISTENERS, value: {{ quote .listener }}}
{{- if .racked }}
- {name: KAFKA_REST_CONSUMER_CLIENT_RACK, value: $(POD_RACK)}
{{- end }}
{{- with .registry }}
- {name: KAFKA_REST_SCHEMA_REGISTRY_URL, value: {{ quote . }}}
{{- end }}
{{- end }}

{{- define "barnabas.backupEnv" }}
- {name: BARNABAS_BACKUP_BOOTSTRAP_SERVERS, value: {{ quote .bootstrap }}}
- {name: BARNABAS_BACKUP_LISTENERS, value: {{ quote .listener }}}
{{- with .store }}
- {name: BARNABAS_BACKUP_STORE, value: {{ quote . }}}
{{- end }}
{{- end }}

{{- define "barnabas.standbyEnv" }}
- {name: BARNABAS_STANDBY_BOOTSTRAP_SERVERS, value: {{ quote .bootstrap }}}
- {name: BARNABAS_STANDBY_LISTENERS, value: {{ quote .listener }}}
{{- with .store }}
- {name: BARNABAS_STANDBY_STORE, value: {{ quote . }}}
{{- end }}
{{- end }}

{{- define "barnabas.consoleEnv" }}[]{{ end }}
