{{/* The listener EXTERNAL, for clients outside Kubernetes. */}}

{{/* The type of its Services, or nothing if it is off. */}}
{{- define "barnabas.externalType" -}}
{{- if (.Values.external | default dict).enabled }}{{ .Values.external.type | default "NodePort" }}{{ end -}}
{{- end -}}

{{- define "barnabas.externalContainerPort" -}}
{{ .Values.external.containerPort | default 9094 | int }}
{{- end -}}

{{/* The port of its Services. */}}
{{- define "barnabas.externalPort" -}}
{{ .Values.external.port | default 9094 | int }}
{{- end -}}

{{/* The name of the bootstrap Service if the brokers need its load balancer's address, as for their certificates. */}}
{{- define "barnabas.bootstrapBalancer" -}}
{{- $isUnknown := and (eq (include "barnabas.externalType" .) "LoadBalancer") (not (.Values.external.bootstrap | default dict).host) -}}
{{- if and $isUnknown (.Values.security | default dict).enabled }}{{ include "barnabas.name" . }}-external{{ end -}}
{{- end -}}

{{/*
What the values give for each broker, as a JSON list. An entry has id, pod, service, annotations, and the
host, port, nodePort and loadBalancerIP, which are empty if they are not given. Numbers are strings.
*/}}
{{- define "barnabas.externalBrokers" -}}
{{- $external := .Values.external -}}
{{- $name := include "barnabas.name" . -}}
{{- $brokers := list -}}
{{- range $id := concat (until (int .Values.replicas)) (untilStep 100 (add 100 .Values.brokers | int) 1) -}}
{{- $own := get ($external.brokers | default dict) (toString $id) | default dict -}}
{{- $nodePort := $own.nodePort | default (empty $external.firstNodePort | ternary 0 (add $external.firstNodePort 1 $id)) | int -}}
{{- $port := $own.port | default (eq (include "barnabas.externalType" $) "NodePort" | ternary $nodePort (include "barnabas.externalPort" $)) | int -}}
{{- $annotations := dict -}}
{{- range $key, $value := $external.annotations }}{{ $_ := set $annotations $key (replace "{id}" (toString $id) $value) }}{{ end -}}
{{- $brokers = append $brokers (dict
  "id" (toString $id)
  "pod" (printf "%s%s-%d" $name (ge $id 100 | ternary "-broker" "") $id)
  "service" (printf "%s-external-%d" $name $id)
  "host" ($own.host | default $external.host | default "" | replace "{id}" (toString $id))
  "port" ($port | default "" | toString)
  "nodePort" ($nodePort | default "" | toString)
  "loadBalancerIP" ($own.loadBalancerIP | default "")
  "annotations" (mergeOverwrite $annotations ($own.annotations | default dict))) -}}
{{- end -}}
{{ toJson $brokers }}
{{- end -}}

{{/*
The locator's settings for the outside address, as JSON. It takes root and pool. They do not depend on the
number of brokers, so that scaling restarts no pod.
*/}}
{{- define "barnabas.externalQuery" -}}
{{- $external := .root.Values.external -}}
{{- $type := include "barnabas.externalType" .root -}}
{{- $query := dict "type" $type "id" "$(NODE_ID)" "service" (printf "%s-external-$(NODE_ID)" (include "barnabas.name" .root))
  "host" ($external.host | default "" | replace "{id}" "$(NODE_ID)")
  "bootstrap.host" ($external.bootstrap | default dict).host
  "bootstrap.service" (include "barnabas.bootstrapBalancer" .root) -}}
{{- if eq $type "LoadBalancer" -}}
{{- $_ := set $query "port" (include "barnabas.externalPort" .root) -}}
{{- else -}}
{{- $_ := set $query "address.type" $external.addressType -}}
{{- /* Kubernetes gives each pod this address of its machine, without any permission. */ -}}
{{- if and (not $query.host) (eq ($external.addressType | default "") "InternalIP") }}{{ $_ := set $query "host" "$(MACHINE_IP)" }}{{ end -}}
{{- with $external.firstNodePort }}{{ $_ := set $query "port.base" (add . 1) }}{{ end -}}
{{- end -}}
{{- range $id, $own := $external.brokers -}}
{{- if eq (ge (int $id) 100) (eq $.pool "broker") -}}
{{- $_ := set $query (print "host." $id) $own.host -}}
{{- $_ := set $query (print "port." $id) ($own.port | default (eq $type "NodePort" | ternary $own.nodePort 0)) -}}
{{- end -}}
{{- end -}}
{{- range $key, $value := $query }}{{ if not $value }}{{ $_ := unset $query $key }}{{ end }}{{ end -}}
{{ toJson $query }}
{{- end -}}

{{/* Refuses values of external that have no effect or that lead two clients to one address. */}}
{{- define "barnabas.guardExternalValues" -}}
{{- $external := .Values.external -}}
{{- $type := include "barnabas.externalType" . -}}
{{- $brokers := include "barnabas.externalBrokers" . | fromJsonArray -}}
{{- $bootstrap := $external.bootstrap | default dict -}}
{{- range eq $type "NodePort" | ternary (list "sourceRanges" "loadBalancerClass") (list "addressType") -}}
{{- if get $external . }}{{ fail (printf "external.%s has no effect with external.type=%s. Remove it, or change the type." . $type) }}{{ end -}}
{{- end -}}
{{- $ids := list -}}
{{- range $brokers }}{{ $ids = append $ids .id }}{{ end -}}
{{- range $id, $own := $external.brokers -}}
{{- /* An entry may outlive its plain broker or voter, or wait for the next broker. */ -}}
{{- if and (lt (int $id) 100) (ge (int $id) 5) }}{{ fail (printf "external.brokers has the id %s, which no broker can have. The ids are %s." $id (join ", " $ids)) }}{{ end -}}
{{- end -}}
{{- $nodePorts := dict (include "barnabas.bootstrapNodePort" .) "the bootstrap Service" -}}
{{- $addresses := dict -}}
{{- range append $brokers $bootstrap -}}
{{- if and .loadBalancerIP (eq $type "NodePort") }}{{ fail "loadBalancerIP in external needs external.type=LoadBalancer" }}{{ end -}}
{{- end -}}
{{- range $brokers -}}
{{- if and .nodePort (hasKey $nodePorts .nodePort) -}}
{{- fail (printf "broker %s and %s have the same node port %s. Give each its own in external." .id (get $nodePorts .nodePort) .nodePort) -}}
{{- end -}}
{{- $_ := set $nodePorts .nodePort (print "broker " .id) -}}
{{- $address := printf "%s:%s" .host .port -}}
{{- if and .host .port (hasKey $addresses $address) -}}
{{- fail (printf "the brokers %s and %s have the same outside address %s. Put {id} into external.host, or give each its own in external.brokers." (get $addresses $address) .id $address) -}}
{{- end -}}
{{- $_ := set $addresses $address .id -}}
{{- end -}}
{{- end -}}

{{/* Checks the listener as the user's config and env leave it. A value that is given by reference is trusted. */}}
{{- define "barnabas.guardExternalListener" -}}
{{- $pod := include "barnabas.nodePod" (dict "root" . "pool" "combined") | fromYaml -}}
{{- $port := include "barnabas.externalContainerPort" . -}}
{{- $listeners := include "barnabas.property" (dict "pod" $pod "key" "listeners") | nospace | upper -}}
{{- $advertised := include "barnabas.property" (dict "pod" $pod "key" "advertised.listeners") | nospace | upper -}}
{{- range $key, $value := dict "listeners" $listeners "advertised.listeners" $advertised -}}
{{- $count := regexFindAll "(^|,)EXTERNAL://" $value -1 | len -}}
{{- if gt $count 1 -}}
{{- fail (printf "%s in config or env has a listener EXTERNAL besides that of external.enabled. Remove or rename it." $key) -}}
{{- else if and (not $count) (ne $value "$(...)") -}}
{{- fail (printf "config or env replaces %s, which drops the listener of external.enabled. Extend the chart's value in env instead: \"$(KAFKA_%s),...\"." $key ($key | upper | replace "." "_")) -}}
{{- end -}}
{{- end -}}
{{- if or (eq $port "9095") (gt (regexFindAll (printf ":%s(,|$)" $port) $listeners -1 | len) 1) -}}
{{- fail (printf "another listener has the port %s. Set external.containerPort to a free one, such as 9097." $port) -}}
{{- end -}}
{{- if and (ne $listeners "$(...)") (not (regexMatch (printf "(^|,)EXTERNAL://[^,]*:%s(,|$)" $port) $listeners)) -}}
{{- fail (printf "the listener EXTERNAL in config or env does not have the port %s. Set external.containerPort to its port." $port) -}}
{{- end -}}
{{- range .Values.env -}}
{{- if eq .name "KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP" }}{{ fail "with external.enabled, KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP in env has no effect. Name it KAFKA_LISTENER_SECURITY_PROTOCOL_MAP." }}{{ end -}}
{{- end -}}
{{- $protocol := include "barnabas.effectiveExternalProtocol" . -}}
{{- if not $protocol -}}
{{- fail "listener.security.protocol.map in config or env lacks the listener of external.enabled. Add EXTERNAL:SASL_SSL, or another protocol." -}}
{{- else if and (eq $protocol "PLAINTEXT") (not .Values.external.allowPlaintext) -}}
{{- fail "external.enabled would let everyone who reaches the brokers read, write and delete without a login. Set security.enabled=true, or external.allowPlaintext=true to accept that." -}}
{{- end -}}
{{- end -}}

{{/* The protocol that the listener has in the nodes' settings, "$(...)" if they give it by reference, or nothing. */}}
{{- define "barnabas.effectiveExternalProtocol" -}}
{{- $pod := include "barnabas.nodePod" (dict "root" . "pool" "combined") | fromYaml -}}
{{- $map := include "barnabas.property" (dict "pod" $pod "key" "listener.security.protocol.map") | nospace | upper -}}
{{- $protocol := contains "$(" $map | ternary "$(...)" "" -}}
{{- range splitList "," $map }}{{ if hasPrefix "EXTERNAL:" . }}{{ $protocol = trimPrefix "EXTERNAL:" . }}{{ end }}{{ end -}}
{{ $protocol }}
{{- end -}}

{{- define "barnabas.bootstrapNodePort" -}}
{{ (.Values.external.bootstrap | default dict).nodePort | default .Values.external.firstNodePort | int | default "" }}
{{- end -}}

{{/* The bootstrap address for clients outside, if the values give it. */}}
{{- define "barnabas.externalBootstrap" -}}
{{- $own := .Values.external.bootstrap | default dict -}}
{{- $first := include "barnabas.externalBrokers" . | fromJsonArray | first -}}
{{- $isNodePort := eq (include "barnabas.externalType" .) "NodePort" -}}
{{- /* Every machine serves every node port. */ -}}
{{- $host := $own.host | default $own.loadBalancerIP | default ($isNodePort | ternary $first.host "") -}}
{{- $port := $own.port | default ($isNodePort | ternary (include "barnabas.bootstrapNodePort" .) (include "barnabas.externalPort" .)) -}}
{{- if and $host $port }}{{ contains ":" $host | ternary (printf "[%s]" $host) $host }}:{{ int $port }}{{ end -}}
{{- end -}}

{{/* A command that prints the bootstrap address for clients outside, once the nodes have started. */}}
{{- define "barnabas.externalBootstrapCommand" -}}
{{- $name := include "barnabas.name" . -}}
{{- $kubectl := print "kubectl -n " .Release.Namespace -}}
{{- $own := .Values.external.bootstrap | default dict -}}
{{- if eq (include "barnabas.externalType" .) "LoadBalancer" -}}
{{- $host := `{{with index .status.loadBalancer.ingress 0}}{{or .hostname .ip}}{{end}}` -}}
{{ $kubectl }} get service {{ $name }}-external -o go-template='{{ $host }}:{{ $own.port | default (include "barnabas.externalPort" .) | int }}{{ `{{"\n"}}` }}' | sed 's/^\(.*:.*\):/[\1]:/'
{{- else -}}
{{- if $own.host -}}
{{ $kubectl }} get service {{ $name }}-external -o jsonpath='{{ contains ":" $own.host | ternary (printf "[%s]" $own.host) $own.host }}:{.spec.ports[0].nodePort}{"\n"}'
{{- else -}}
{{- /* These are the brokers' own addresses, because a broker's certificate names no other machine. */ -}}
{{ $kubectl }} logs -c locator --tail=-1 -l app.kubernetes.io/instance={{ .Release.Name }},barnabas/pool=combined | sed -n 's/^outside address: //p' | paste -sd, -
{{- end -}}
{{- end -}}
{{- end -}}

{{- define "barnabas.externalNotes" -}}
{{- if include "barnabas.externalType" . }}
{{- with include "barnabas.externalBootstrap" . }}

Clients outside Kubernetes connect to {{ . }}.
{{- else }}

To print the bootstrap address for clients outside Kubernetes:

  {{ include "barnabas.externalBootstrapCommand" . }}
{{- end }}
{{- if eq (include "barnabas.effectiveExternalProtocol" .) "PLAINTEXT" }}

WARNING: everyone who reaches that address can read, write and delete without a login.
{{- end }}
{{- if and (include "barnabas.locatorReads" . | fromJson).services (ne (include "barnabas.updates" .) "updater") }}

WARNING: without the updater, a broker keeps its outside address when its Service gets another. Delete its pod then.
{{- end }}
{{- end }}
{{- end -}}

{{/* The services with an outside address, as a JSON list. An entry has value, component, service, port, and own (its values in external). */}}
{{- define "barnabas.externalServices" -}}
{{- $services := list -}}
{{- range list (dict "value" "schemaRegistry" "component" "schema-registry" "port" 8081) (dict "value" "connect" "component" "connect" "port" 8083) -}}
{{- $own := get ($.Values.external | default dict) .value | default dict -}}
{{- if $own.enabled -}}
{{- $services = append $services (merge (dict "own" $own "service" (printf "%s-external-%s" (include "barnabas.name" $) (trimPrefix "schema-" .component))) .) -}}
{{- end -}}
{{- end -}}
{{ toJson $services }}
{{- end -}}

{{/* Refuses an outside address that would lead nowhere, or to a service without a login. It takes root and an entry of barnabas.externalServices. */}}
{{- define "barnabas.guardExternalService" -}}
{{- $type := include "barnabas.externalType" .root -}}
{{- $service := dict "own" (get .root.Values .value | default dict) "prefix" (include "barnabas.envPrefix" .component) -}}
{{- if not (and $type $service.own.enabled) }}{{ fail (printf "external.%s.enabled needs external.enabled and %s.enabled" .value .value) }}{{ end -}}
{{- if and .own.loadBalancerIP (eq $type "NodePort") }}{{ fail "loadBalancerIP in external needs external.type=LoadBalancer" }}{{ end -}}
{{- $method := include "barnabas.serviceProperty" (merge (dict "key" "authentication.method" "default" "NONE") $service) | trim | upper -}}
{{- $extension := include "barnabas.serviceProperty" (merge (dict "key" "rest.extension.classes" "default" "") $service) -}}
{{- if not (or (include "barnabas.secured" .root) (ne $method "NONE") $extension .root.Values.external.allowPlaintext) -}}
{{- fail (printf "external.%s.enabled would let everyone who reaches it change everything without a login. Set security.enabled=true, or external.allowPlaintext=true to accept that." .value) -}}
{{- end -}}
{{- end -}}
