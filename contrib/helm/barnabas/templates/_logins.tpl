{{/* The logins of the services under security.enabled. internal/services/secretkeeper names the entries of their Secrets. */}}

{{/*
The components that rely on Kafka's users alone, as a JSON list. A service keeps a file of users if its values
choose the users, the method, or its connection to Kafka, unless they also set authentication.method=KAFKA.
The proxy keeps its own login for the registry unless it can pass on its callers' to the chart's registry.
*/}}
{{- define "barnabas.kafkaLogins" -}}
{{- $components := list -}}
{{- if include "barnabas.secured" . -}}
{{- $client := list "bootstrap.servers" "client.sasl.jaas.config" -}}
{{- range list
  (dict "value" "schemaRegistry" "component" "schema-registry" "keys" (list "kafkastore.bootstrap.servers" "kafkastore.sasl.jaas.config"))
  (dict "value" "connect" "component" "connect" "keys" (list "bootstrap.servers" "sasl.jaas.config" "rest.extension.classes"))
  (dict "value" "backup" "component" "backup" "keys" $client)
  (dict "value" "standby" "component" "standby" "keys" $client) -}}
{{- $service := dict "own" (get $.Values .value | default dict) "prefix" (include "barnabas.envPrefix" .component) -}}
{{- $method := include "barnabas.serviceProperty" (merge (dict "key" "authentication.method" "default" "") $service) | trim | upper -}}
{{- $isChosen := include "barnabas.setsAny" (merge (dict "keys" (concat .keys (list "authentication.method" "authentication.users.file"))) $service) -}}
{{- if and $service.own.enabled (or (eq $method "KAFKA") (not $isChosen)) }}{{ $components = append $components .component }}{{ end -}}
{{- end -}}
{{- $proxy := dict "own" (.Values.restProxy | default dict) "prefix" "KAFKA_REST_" -}}
{{- $method := include "barnabas.serviceProperty" (merge (dict "key" "authentication.method" "default" "KAFKA") $proxy) | trim | upper -}}
{{- $isElsewhere := include "barnabas.setsAny" (merge (dict "keys" (list "schema.registry.url" "bootstrap.servers" "basic.auth.credentials.source")) $proxy) -}}
{{- if and $proxy.own.enabled (has "schema-registry" $components) (eq $method "KAFKA") (not $isElsewhere) }}{{ $components = append $components "rest-proxy" }}{{ end -}}
{{- end -}}
{{ toJson $components }}
{{- end -}}

{{- define "barnabas.envPrefix" -}}
{{ get (dict "connect" "CONNECT_" "schema-registry" "SCHEMA_REGISTRY_" "rest-proxy" "KAFKA_REST_" "backup" "BARNABAS_BACKUP_" "standby" "BARNABAS_STANDBY_") . }}
{{- end -}}

{{/* Not empty if a service's config or env sets one of some properties. It takes own, prefix and keys. */}}
{{- define "barnabas.setsAny" -}}
{{- range $key := .keys -}}
{{- if hasKey ($.own.config | default dict) $key }}true{{ end -}}
{{- range $.own.env }}{{ if eq .name (print $.prefix ($key | upper | replace "." "_")) }}true{{ end }}{{ end -}}
{{- end -}}
{{- end -}}

{{/* A component's file of users, which has only Prometheus beside Kafka's logins. It takes root and component. */}}
{{- define "barnabas.usersFile" -}}
{{ include "barnabas.kafkaLogins" .root | fromJsonArray | has .component | ternary "metrics-users.properties" "users.properties" }}
{{- end -}}

{{/*
The variables of a service, as items of a list. It takes root, component, and registry (its URL). The proxy has no
login for Kafka, because it logs in as its caller. The console has its settings in barnabas.consoleSecurity.
*/}}
{{- define "barnabas.serviceSecurityEnv" -}}
{{- $dir := include "barnabas.credentialsDir" . -}}
{{- $prefix := include "barnabas.envPrefix" .component -}}
{{- $clients := get (dict "connect" (list "" "PRODUCER_" "CONSUMER_") "schema-registry" (list "KAFKASTORE_")) .component | default (list "CLIENT_") -}}
{{- $secret := printf "%s-%s-credentials" (include "barnabas.name" .root) .component -}}
{{- $https := eq .component "connect" | ternary "LISTENERS_HTTPS_" "" -}}
{{- $kafkaLogins := include "barnabas.kafkaLogins" .root | fromJsonArray }}
{{- range $clients }}
- {name: {{ $prefix }}{{ . }}SECURITY_PROTOCOL, value: SASL_SSL}
- {name: {{ $prefix }}{{ . }}SASL_MECHANISM, value: SCRAM-SHA-512}
- {name: {{ $prefix }}{{ . }}SSL_TRUSTSTORE_LOCATION, value: {{ $dir }}/ca.crt}
{{- if ne $.component "rest-proxy" }}
- {name: {{ $prefix }}{{ . }}SASL_JAAS_CONFIG, valueFrom: {secretKeyRef: {name: {{ $secret }}, key: sasl.jaas.config}}}
{{- end }}
{{- end }}
- {name: {{ $prefix }}{{ $https }}SSL_KEYSTORE_LOCATION, value: {{ $dir }}/server.pem}
- {name: {{ $prefix }}{{ $https }}SSL_TRUSTSTORE_LOCATION, value: {{ $dir }}/ca.crt}
{{- if not (has .component (list "backup" "standby")) }}
# The keeper adds this entry when the others accept the new pod's logins. Until then, the old pods serve.
- {name: POD_MAY_START, valueFrom: {secretKeyRef: {name: {{ $secret }}, key: may-start}}}
{{- end }}
{{- if eq .component "rest-proxy" }}
- {name: KAFKA_REST_AUTHENTICATION_METHOD, value: KAFKA}
- {name: KAFKA_REST_SCHEMA_REGISTRY_SSL_TRUSTSTORE_LOCATION, value: {{ $dir }}/ca.crt}
{{- if not (has .component $kafkaLogins) }}
- {name: KAFKA_REST_BASIC_AUTH_CREDENTIALS_SOURCE, value: USER_INFO}
- {name: KAFKA_REST_BASIC_AUTH_USER_INFO, valueFrom: {secretKeyRef: {name: {{ $secret }}, key: basic.auth.user.info}}}
{{- end }}
{{- else }}
- {name: {{ $prefix }}AUTHENTICATION_USERS_FILE, value: {{ $dir }}/{{ include "barnabas.usersFile" . }}}
- {name: {{ $prefix }}AUTHENTICATION_METRICS_USERS, value: barnabas-metrics}
{{- if has .component $kafkaLogins }}
- {name: {{ $prefix }}AUTHENTICATION_METHOD, value: KAFKA}
{{- else if eq .component "connect" }}
- {name: CONNECT_REST_EXTENSION_CLASSES, value: org.apache.kafka.connect.rest.basic.auth.extension.BasicAuthSecurityRestExtension}
{{- else }}
- {name: {{ $prefix }}AUTHENTICATION_METHOD, value: BASIC}
- {name: {{ $prefix }}AUTHENTICATION_ROLES, value: "**"}
{{- end }}
{{- if not (has .component (list "backup" "standby")) }}
# On a new cluster, the service waits for its user.
- {name: {{ $prefix }}CUB_KAFKA_TIMEOUT, value: "540"}
{{- end }}
{{- end }}
{{- if eq .component "connect" }}
{{- include "barnabas.workerSecurityEnv" (dict "secret" $secret "kafkaLogins" $kafkaLogins "registry" .registry) }}
{{- end }}
{{- end -}}

{{/* What only Connect has. It takes secret, kafkaLogins and registry. */}}
{{- define "barnabas.workerSecurityEnv" }}
{{- $registryAsksKafka := has "schema-registry" .kafkaLogins }}
# Workers call each other at their pods' addresses, which no certificate names. They still verify the authority.
- {name: CONNECT_LISTENERS_HTTPS_SSL_ENDPOINT_IDENTIFICATION_ALGORITHM, value: ""}
# Only the administrators' connectors can read a variable. They may write to Kafka with other logins than the
# worker's first, so this is the second, which has the subjects of all topics.
- {name: REGISTRY_USER_INFO, valueFrom: {secretKeyRef: {name: {{ .secret }}, key: {{ if $registryAsksKafka }}owners.{{ end }}basic.auth.user.info}}}
{{- if has "connect" .kafkaLogins }}
- {name: CONNECT_BARNABAS_OWNERS_SASL_JAAS_CONFIG, valueFrom: {secretKeyRef: {name: {{ .secret }}, key: owners.sasl.jaas.config}}}
- {name: CONNECT_BARNABAS_OWNERS_DIRECTORY, value: {{ include "barnabas.ownersDir" . }}}
{{- if $registryAsksKafka }}
- {name: CONNECT_SCHEMA_REGISTRY_URL, value: {{ quote .registry }}}
- {name: CONNECT_SCHEMA_REGISTRY_SSL_TRUSTSTORE_LOCATION, value: {{ include "barnabas.credentialsDir" . }}/ca.crt}
{{- end }}
{{- end }}
{{- end -}}

{{- define "barnabas.ownersDir" }}/etc/barnabas/owners{{ end }}

{{/*
The volumes and mounts of security.connectorSecrets, as JSON. Each Secret is optional and mounted whole, so that
its team can add keys, and cannot keep the workers from starting.
*/}}
{{- define "barnabas.ownerVolumes" -}}
{{- $volumes := list -}}
{{- $mounts := list -}}
{{- range $owner, $secret := .Values.security.connectorSecrets -}}
{{- $volume := print "barnabas-owner-" (sha256sum $owner | trunc 12) -}}
{{- $volumes = append $volumes (dict "name" $volume "secret" (dict "secretName" $secret "optional" true)) -}}
{{- $mounts = append $mounts (dict "name" $volume "mountPath" (printf "%s/%s" (include "barnabas.ownersDir" $) $owner) "readOnly" true) -}}
{{- end -}}
{{ dict "volumes" $volumes "mounts" $mounts | toJson }}
{{- end -}}

{{/* Refuses to forget passwordSecret while it has users, whose removal from it would then have no effect. */}}
{{- define "barnabas.guardPasswordSecret" -}}
{{- if not .Values.security.passwordSecret -}}
{{- $logins := lookup "v1" "Secret" .Release.Namespace (print (include "barnabas.name" .) "-logins") -}}
{{- $users := list -}}
{{- range $user, $_ := $logins.data -}}
{{- if not (or (eq $user "admin") (hasPrefix "barnabas-" $user)) }}{{ $users = append $users $user }}{{ end -}}
{{- end -}}
{{- if $users -}}
{{- fail (printf "security.passwordSecret is not set, but the users %s came from such a Secret. Set it again. To delete them, first remove their keys from that Secret while it is set." (join ", " $users)) -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{- define "barnabas.loginNotes" -}}
{{- $kafkaLogins := include "barnabas.kafkaLogins" . | fromJsonArray -}}
{{- range $value, $component := dict "connect" "connect" "schemaRegistry" "schema-registry" -}}
{{- if and (get $.Values $value | default dict).enabled (not (has $component $kafkaLogins)) }}

WARNING: {{ $value }} has a file of users, each of whom may do everything there, because its config or env chooses
its logins. To apply Kafka's ACLs, set authentication.method=KAFKA. See barnabas manual operate/kubernetes-teams.
{{- end -}}
{{- end -}}
{{- end -}}
