{{/*
The value security.enabled. The chart renders no secret: the Deployment in security.yaml keeps the Secrets
that the pods mount, and internal/services/secretkeeper names their entries.

helm upgrade --reuse-values omits new defaults, so security and each of its keys may be absent.
*/}}

{{/* Not empty if security is on. */}}
{{- define "barnabas.secured" -}}
{{- if (.Values.security | default dict).enabled }}true{{ end -}}
{{- end -}}

{{/*
A further line for the selector of a workload. Selectors are immutable, so the API server refuses to turn
security on or off in place, even if the manifests come from helm template. Nodes that differ in it
cannot reach each other, and a rolling update would lose the quorum.
*/}}
{{- define "barnabas.securityLabel" -}}
{{- if include "barnabas.secured" . }}
barnabas/security: enabled
{{- end }}
{{- end -}}

{{- define "barnabas.credentialsDir" }}/etc/barnabas/credentials{{ end }}

{{- define "barnabas.credentialsMount" -}}
{name: barnabas-credentials, mountPath: {{ include "barnabas.credentialsDir" . }}, readOnly: true}
{{- end -}}

{{/* It takes root and component. With items, a pod waits for the content of its Secret, which is created empty. */}}
{{- define "barnabas.credentialsVolume" -}}
{{- $keys := list "ca.crt" "server.pem" -}}
{{- if not (has .component (list "rest-proxy" "console")) }}{{ $keys = append $keys (include "barnabas.usersFile" .) }}{{ end -}}
{{- if eq .component "node" }}{{ $keys = concat $keys (list "node.pem" "nodes-ca.crt" "admin-listener.pem" "admin-listener.properties") }}{{ end -}}
{{- $items := list -}}
{{- range $keys }}{{ $items = append $items (dict "key" . "path" .) }}{{ end -}}
{{ dict "name" "barnabas-credentials" "secret" (dict "secretName" (printf "%s-%s-credentials" (include "barnabas.name" .root) .component) "items" $items) | toJson }}
{{- end -}}

{{/* The nodes' settings. They are those of barnabas secure, but clients are shown a certificate of another authority. */}}
{{- define "barnabas.nodeSecurityEnv" -}}
{{- $dir := include "barnabas.credentialsDir" . -}}
{{- $external := include "barnabas.externalType" . -}}
- {name: KAFKA_LISTENER_SECURITY_PROTOCOL_MAP, value: "CLIENT:SASL_SSL,INTERNAL:SSL,CONTROLLER:SSL{{ if $external }},EXTERNAL:SASL_SSL{{ end }}"}
- {name: KAFKA_INTER_BROKER_LISTENER_NAME, value: INTERNAL}
- {name: KAFKA_LISTENER_NAME_INTERNAL_SSL_CLIENT_AUTH, value: required}
- {name: KAFKA_LISTENER_NAME_CONTROLLER_SSL_CLIENT_AUTH, value: required}
- {name: KAFKA_SASL_ENABLED_MECHANISMS, value: SCRAM-SHA-512}
- {name: KAFKA_SSL_KEYSTORE_TYPE, value: PEM}
- {name: KAFKA_SSL_KEYSTORE_LOCATION, value: {{ $dir }}/node.pem}
- {name: KAFKA_SSL_TRUSTSTORE_TYPE, value: PEM}
- {name: KAFKA_SSL_TRUSTSTORE_LOCATION, value: {{ $dir }}/nodes-ca.crt}
- {name: KAFKA_LISTENER_NAME_CLIENT_SSL_KEYSTORE_LOCATION, value: {{ $dir }}/server.pem}
{{- if $external }}
- {name: KAFKA_LISTENER_NAME_EXTERNAL_SSL_KEYSTORE_LOCATION, value: {{ $dir }}/server.pem}
{{- end }}
# The keeper has checked that a new certificate has the names in use.
- {name: KAFKA_SSL_ALLOW_DN_CHANGES, value: "true"}
- {name: KAFKA_SSL_ALLOW_SAN_CHANGES, value: "true"}
- {name: KAFKA_AUTHORIZER_CLASS_NAME, value: org.apache.kafka.metadata.authorizer.StandardAuthorizer}
- {name: KAFKA_SUPER_USERS, value: "User:admin;User:CN=barnabas-node"}
- {name: BARNABAS_ADMIN_SECURITY_FILE, value: {{ $dir }}/admin-listener.properties}
{{- end -}}

{{/* The init container that keeps a broker from advertising an outside address that its certificate lacks. */}}
{{- define "barnabas.certificateWait" -}}
- name: certificate
  {{- include "barnabas.container" . | nindent 2 }}
  args: [kubernetes-secrets, "--override=await.hosts=$(POD_EXTERNAL_HOST),$(POD_BOOTSTRAP_HOST)"]
  env: {{- include "barnabas.locationEnv" . | nindent 4 }}
  resources: {{ toJson .Values.resources }}
  volumeMounts: [{{ include "barnabas.locationMount" . }}, {{ include "barnabas.credentialsMount" . }}]
{{- end -}}

{{/* The console's settings as JSON. It takes urls and exposed. It passes each visitor's login on to Kafka and the services. */}}
{{- define "barnabas.consoleSecurity" -}}
{{- $dir := include "barnabas.credentialsDir" . -}}
{{- $trust := print $dir "/ca.crt" -}}
{{- $settings := dict "authentication.method" "KAFKA" "client.security.protocol" "SASL_SSL" "client.ssl.truststore.location" $trust "admin.listener.ssl.truststore.location" $trust -}}
{{- range $value, $prefix := dict "schemaRegistry" "schema.registry" "connect" "connect" "backup" "backup" "standby" "standby" -}}
{{- if get $.urls $value }}{{ $_ := set $settings (print $prefix ".ssl.truststore.location") $trust }}{{ end -}}
{{- end -}}
{{- if .exposed -}}
{{- $_ := set $settings "ssl.keystore.location" (print $dir "/server.pem") -}}
{{- $_ := set $settings "ssl.truststore.location" $trust -}}
{{- end -}}
{{ toJson $settings }}
{{- end -}}

{{/* A property of a service as its config and env leave it. It takes own, prefix, key and default. */}}
{{- define "barnabas.serviceProperty" -}}
{{- $value := .default -}}
{{- range .own.env }}{{ if and .value (eq .name (print $.prefix ($.key | upper | replace "." "_"))) }}{{ $value = .value }}{{ end }}{{ end -}}
{{ get (.own.config | default dict) .key | default $value }}
{{- end -}}

{{/*
An endpoint of a ServiceMonitor. It takes root, port, host (a name in the certificate), and scheme for
a cluster without security.
*/}}
{{- define "barnabas.scrape" -}}
{{- $endpoint := dict "port" .port "path" "/metrics" -}}
{{- with .scheme }}{{ $_ := set $endpoint "scheme" (lower .) }}{{ end -}}
{{- if include "barnabas.secured" .root -}}
{{- $name := include "barnabas.name" .root -}}
{{- $login := print $name "-metrics-credentials" -}}
{{- $_ := set $endpoint "scheme" "https" -}}
{{- $_ := set $endpoint "basicAuth" (dict "username" (dict "name" $login "key" "username") "password" (dict "name" $login "key" "password")) -}}
{{- $_ := set $endpoint "tlsConfig" (dict "ca" (dict "secret" (dict "name" (print $name "-trust") "key" "ca.crt"))
  "serverName" (printf "%s.%s.svc.%s" .host .root.Release.Namespace .root.Values.clusterDomain)) -}}
{{- end -}}
{{ toJson $endpoint }}
{{- end -}}

{{/* Refuses to turn security on or off in place, or off by mistake, and values that would undo it. */}}
{{- define "barnabas.guardSecurity" -}}
{{- $name := include "barnabas.name" . -}}
{{- $secured := include "barnabas.secured" . -}}
{{- $live := lookup "apps/v1" "StatefulSet" .Release.Namespace $name -}}
{{- if and $live (ne (empty $secured) (dig "spec" "selector" "matchLabels" "barnabas/security" "" $live | empty)) -}}
{{- fail (printf "security.enabled cannot change to %t on running nodes, because nodes with and without it cannot reach each other. To change it, stop the clients, run \"helm uninstall --wait\", and install again with the same release name. The volumes keep the records. See barnabas manual operate/kubernetes-security." (not (empty $secured))) -}}
{{- end -}}
{{- if $secured -}}
{{- include "barnabas.guardSecuredListeners" . -}}
{{- include "barnabas.guardPasswordSecret" . -}}
{{- else -}}
{{- range $key, $value := omit (.Values.security | default dict) "enabled" -}}
{{- if $value }}{{ fail (printf "security.%s has no effect without security.enabled=true" $key) }}{{ end -}}
{{- end -}}
{{- if and (not $live) (lookup "v1" "PersistentVolumeClaim" .Release.Namespace (printf "data-%s-0" $name)) -}}
{{- if lookup "v1" "Secret" .Release.Namespace (print $name "-node-credentials") -}}
{{- fail (printf "the existing volumes are those of a secured cluster. Set security.enabled=true. To open its records to every client instead, first run \"kubectl -n %s delete secret %s-node-credentials\"." .Release.Namespace $name) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{- define "barnabas.guardSecuredListeners" -}}
{{- $pod := include "barnabas.nodePod" (dict "root" . "pool" "combined") | fromYaml -}}
{{- $needs := dict "listeners" "INTERNAL://" "advertised.listeners" "INTERNAL://" "super.users" "User:CN=barnabas-node"
  "listener.security.protocol.map" "CLIENT:SASL_SSL,INTERNAL:SSL,CONTROLLER:SSL" "sasl.enabled.mechanisms" "SCRAM-SHA-512" "authorizer.class.name" "StandardAuthorizer" -}}
{{- range $key, $part := $needs -}}
{{- $value := include "barnabas.property" (dict "pod" $pod "key" $key) | nospace -}}
{{- if not (or (contains $part $value) (eq $value "$(...)")) -}}
{{- fail (printf "config or env replaces %s, in which security.enabled needs %s. Remove that setting, or extend the chart's in env: \"$(KAFKA_%s)...\"." $key $part ($key | upper | replace "." "_")) -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* The start of a command that runs a tool as an administrator. */}}
{{- define "barnabas.adminCommand" -}}
kubectl -n {{ .Release.Namespace }} exec {{ include "barnabas.secured" . | empty | ternary (print (include "barnabas.name" .) "-0") (printf "deployment/%s-secrets" (include "barnabas.name" .)) }} -- /barnabas
{{- end -}}

{{- define "barnabas.securityNotes" -}}
{{- $name := include "barnabas.name" . -}}
{{- $kubectl := print "kubectl -n " .Release.Namespace -}}
Clients need TLS and a login with SCRAM-SHA-512. They trust ca.crt of the Secret {{ $name }}-trust.

To save the profile of the user admin{{ if not (include "barnabas.externalType" .) }} (its address works only inside Kubernetes){{ end }}:

  {{ $kubectl }} get secret {{ $name }}-profiles -o go-template='{{ printf "{{index .data %q | base64decode}}" (include "barnabas.externalType" . | empty | ternary "admin.properties" "admin.external.properties") }}' | barnabas profile create {{ .Release.Name }} --command-config /dev/stdin --use

To print its password, with which you also sign in to the console:

  {{ $kubectl }} get secret {{ $name }}-logins -o go-template='{{ "{{.data.admin | base64decode}}" }}'

If pods wait for a Secret or a certificate, this says why:

  {{ $kubectl }} logs deployment/{{ $name }}-secrets

To check the cluster:

  {{ include "barnabas.adminCommand" . }} doctor --admin-config /run/barnabas/admin-http.properties
  {{- if (.Values.backup | default dict).enabled }} --backup-url https://{{ $name }}-backup.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}:8084{{ end }}
  {{- if (.Values.standby | default dict).enabled }} --standby-url https://{{ $name }}-standby.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}:8085{{ end }}
{{- include "barnabas.loginNotes" . }}
{{- end -}}
