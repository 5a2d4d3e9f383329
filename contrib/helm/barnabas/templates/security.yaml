{{- /* The keeper of the Secrets, the users and the ACLs. See _security.tpl. */}}
{{- include "barnabas.guardSecurity" . }}
{{- if include "barnabas.secured" . }}
{{- $name := include "barnabas.name" . }}
{{- $labels := printf "%s\napp.kubernetes.io/component: secrets" (include "barnabas.labels" .) }}
{{- $security := .Values.security }}

{{- $services := list }}
{{- range $value, $component := dict "connect" "connect" "schemaRegistry" "schema-registry" "restProxy" "rest-proxy" "backup" "backup" "standby" "standby" "console" "console" }}
{{- if (get $.Values $value | default dict).enabled }}{{ $services = append $services $component }}{{ end }}
{{- end }}
{{- if eq (include "barnabas.updates" .) "updater" }}{{ $services = append $services "updater" }}{{ end }}

{{- $own := list (print $name "-authorities") (print $name "-trust") (print $name "-logins") (print $name "-profiles") }}
{{- range concat $services (list "node" "metrics") }}{{ $own = append $own (printf "%s-%s-credentials" $name .) }}{{ end }}
{{- /* The keeper creates by server-side apply, for which the names also limit the verb create. */}}
{{- $rules := list (dict "apiGroups" (list "") "resources" (list "secrets") "verbs" (list "get" "create" "patch") "resourceNames" $own) }}
{{- range $owner, $secret := $security.connectorSecrets }}
{{- if has $secret (concat $own (list $security.certificateSecret $security.passwordSecret)) }}
{{- fail (printf "security.connectorSecrets would give the Secret %s to the connectors of %s. Name a Secret of that user." $secret $owner) }}
{{- end }}
{{- end }}
{{- $kafkaLogins := include "barnabas.kafkaLogins" . | fromJsonArray }}
{{- if and $security.connectorSecrets (has "connect" $services) (not (has "connect" $kafkaLogins)) }}
{{- fail "security.connectorSecrets needs authentication.method=KAFKA in connect.config, because only then do connectors have owners" }}
{{- end }}
{{- /* It sees which pods still need a file of users, and replaces those whose own password has changed. */}}
{{- $rules = append $rules (dict "apiGroups" (list "") "resources" (list "pods") "verbs" (list "list")) }}
{{- $deployments := list }}
{{- range without $services "console" "updater" }}{{ $deployments = append $deployments (printf "%s-%s" $name .) }}{{ end }}
{{- with $deployments }}
{{- $rules = append $rules (dict "apiGroups" (list "apps") "resources" (list "deployments") "verbs" (list "patch") "resourceNames" .) }}
{{- end }}
{{- with list $security.certificateSecret $security.passwordSecret | compact }}
{{- range . }}{{ if has . $own }}{{ fail (printf "the chart keeps the Secret %s itself. Give yours another name." .) }}{{ end }}{{ end }}
{{- $rules = append $rules (dict "apiGroups" (list "") "resources" (list "secrets") "verbs" (list "get") "resourceNames" .) }}
{{- end }}

{{- $registry := dict "own" (.Values.schemaRegistry | default dict) "prefix" "SCHEMA_REGISTRY_" }}
{{- $connect := dict "own" (.Values.connect | default dict) "prefix" "CONNECT_" }}
{{- $topics := list }}
{{- range $kind, $topic := dict "config" "_connect-configs" "offset" "_connect-offsets" "status" "_connect-status" }}
{{- $topics = append $topics (include "barnabas.serviceProperty" (merge (dict "key" (print $kind ".storage.topic") "default" $topic) $connect)) }}
{{- end }}
{{- $selector := printf "app.kubernetes.io/name=barnabas,app.kubernetes.io/instance=%s" .Release.Name }}
{{- $nodePod := include "barnabas.nodePod" (dict "root" . "pool" "combined") | fromYaml }}
{{- $allowsIfNoACL := include "barnabas.property" (dict "pod" $nodePod "key" "allow.everyone.if.no.acl.found") | trim | lower }}
{{- $settings := dict "name" $name "namespace" .Release.Namespace "cluster.domain" .Values.clusterDomain "voters" .Values.replicas
  "services" (join "," $services) "kafka.logins" (join "," $kafkaLogins) "selector" $selector "dir" "/run/barnabas"
  "allow.everyone.if.no.acl.found" (not (has $allowsIfNoACL (list "" "false")))
  "certificate.secret" ($security.certificateSecret | default "") "password.secret" ($security.passwordSecret | default "")
  "registry.topic" (include "barnabas.serviceProperty" (merge (dict "key" "kafkastore.topic" "default" "_schemas") $registry))
  "registry.group" (include "barnabas.serviceProperty" (merge (dict "key" "schema.registry.group.id" "default" "schema-registry") $registry))
  "connect.group" (include "barnabas.serviceProperty" (merge (dict "key" "group.id" "default" "connect") $connect))
  "connect.topics" (join "," $topics) "connect.offsets.topic" (index $topics 1) }}

{{- with $type := include "barnabas.externalType" . }}
{{- $bootstrap := $.Values.external.bootstrap | default dict }}
{{- $hosts := list $bootstrap.host $bootstrap.loadBalancerIP }}
{{- $pods := list }}
{{- range include "barnabas.externalBrokers" $ | fromJsonArray }}
{{- $hosts = append $hosts .host }}
{{- $pods = append $pods .pod }}
{{- end }}
{{- $_ := set $settings "outside.selector" (print $selector ",app.kubernetes.io/component=node") }}
{{- $_ := set $settings "outside.hosts" ($hosts | compact | uniq | join ",") }}
{{- $_ := set $settings "outside.bootstrap" (include "barnabas.externalBootstrap" $) }}
{{- if eq $type "LoadBalancer" }}{{ $_ := set $settings "outside.balancer.port" ($bootstrap.port | default (include "barnabas.externalPort" $) | int) }}{{ end }}
{{- $outside := list }}
{{- range include "barnabas.externalServices" $ | fromJsonArray }}
{{- $outside = append $outside .component }}
{{- $_ := set $settings (printf "outside.%s.host" .component) (.own.host | default .own.loadBalancerIP | default "") }}
{{- $_ := set $settings (printf "outside.%s.port" .component) (.own.port | default "") }}
{{- $rules = append $rules (dict "apiGroups" (list "") "resources" (list "services") "verbs" (list "get") "resourceNames" (list .service)) }}
{{- end }}
{{- $_ := set $settings "outside.services" (join "," $outside) }}
{{- /* It annotates a pod that waits for its certificate. */}}
{{- $rules = append $rules (dict "apiGroups" (list "") "resources" (list "pods") "verbs" (list "patch") "resourceNames" $pods) }}
{{- end }}
{{- include "barnabas.account" (dict "root" . "name" (print $name "-secrets") "rules" $rules "annotations" dict) }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}-secrets
  labels: {{- include "barnabas.labels" . | nindent 4 }}
spec:
  replicas: 1
  # Two keepers with different values would undo each other's changes.
  strategy: {type: Recreate}
  selector:
    matchLabels: {{- $labels | nindent 6 }}
  template:
    metadata:
      {{- include "barnabas.podMetadata" (dict "own" $security "labels" $labels) | nindent 6 }}
    spec:
      serviceAccountName: {{ $name }}-secrets
      {{- include "barnabas.pod" . | nindent 6 }}
      containers:
        - name: secrets
          {{- include "barnabas.container" . | nindent 10 }}
          args:
            - kubernetes-secrets
            {{- include "barnabas.overrides" $settings | indent 12 }}
          # Commands in this pod have the administrator's profile.
          env:
            - {name: BARNABAS_CONFIG_DIR, value: /run/barnabas}
            - {name: BARNABAS_PROFILE, value: admin}
          # It succeeds once the users can log in. A restart would not help before that.
          startupProbe: {exec: {command: [/barnabas, health]}, periodSeconds: 3, timeoutSeconds: 10, failureThreshold: 1000000}
          resources: {{ include "barnabas.updaterResources" . }}
          volumeMounts:
            - {name: admin, mountPath: /run/barnabas}
      volumes:
        - {name: admin, emptyDir: {medium: Memory, sizeLimit: 8Mi}}
{{- end }}
