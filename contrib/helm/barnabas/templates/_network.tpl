{{/* The nodes' NetworkPolicy. helm upgrade --reuse-values omits new defaults, so networkPolicy may be absent. */}}

{{/*
Whose policy the nodes have: "chart", "none", or "other:" and the name of the user's. Policies add up, so beside
one of the user, the chart's would open the ports that it has closed.
*/}}
{{- define "barnabas.nodePolicy" -}}
{{- $own := .Values.networkPolicy | default dict -}}
{{- $result := "chart" -}}
{{- if kindIs "bool" $own.enabled -}}
{{- if and $own.allowFrom (not $own.enabled) }}{{ fail "networkPolicy.allowFrom has no effect with networkPolicy.enabled=false" }}{{ end -}}
{{- $result = ternary "chart" "none" $own.enabled -}}
{{- else if not $own.allowFrom -}}
{{- $labels := (include "barnabas.nodePod" (dict "root" . "pool" "combined") | fromYaml).metadata.labels -}}
{{- $name := print (include "barnabas.name" .) "-nodes" -}}
{{- $policies := (lookup "networking.k8s.io/v1" "NetworkPolicy" .Release.Namespace "").items | default list -}}
{{- $isInstalled := false -}}
{{- range $policies -}}
{{- if and (eq .metadata.name $name) (eq (dig "metadata" "labels" "app.kubernetes.io/instance" "" .) $.Release.Name) -}}
{{- $isInstalled = true -}}
{{- else if and (has "Ingress" .spec.policyTypes) (include "barnabas.selects" (dict "selector" (.spec.podSelector | default dict) "labels" $labels)) -}}
{{- $result = print "other:" .metadata.name -}}
{{- end -}}
{{- end -}}
{{- /* Clients may depend on an installed one by now. */ -}}
{{- if $isInstalled }}{{ $result = "chart" }}{{ end -}}
{{- end -}}
{{ $result }}
{{- end -}}

{{/* Not empty if a label selector matches. It takes selector and labels. */}}
{{- define "barnabas.selects" -}}
{{- $matches := true -}}
{{- range $key, $value := .selector.matchLabels -}}
{{- if not (and (hasKey $.labels $key) (eq (get $.labels $key) $value)) }}{{ $matches = false }}{{ end -}}
{{- end -}}
{{- range .selector.matchExpressions -}}
{{- $exists := hasKey $.labels .key -}}
{{- $isListed := and $exists (has (get $.labels .key) (.values | default list)) -}}
{{- if not (get (dict "In" $isListed "NotIn" (not $isListed) "Exists" $exists "DoesNotExist" (not $exists)) .operator) }}{{ $matches = false }}{{ end -}}
{{- end -}}
{{- if $matches }}true{{ end -}}
{{- end -}}

{{/* The ports of the controller listener and the internal one, as a sorted JSON list of strings. */}}
{{- define "barnabas.closedPorts" -}}
{{ include "barnabas.secured" . | empty | ternary (list "9093") (list "9093" "9096") | toJson }}
{{- end -}}

{{/* The ports of the nodes as the user's config and env leave them, as a JSON list of strings. */}}
{{- define "barnabas.listenerPorts" -}}
{{- $pod := include "barnabas.nodePod" (dict "root" . "pool" "combined") | fromYaml -}}
{{- $ports := list -}}
{{- range (first $pod.spec.containers).ports }}{{ $ports = append $ports (int .containerPort | toString) }}{{ end -}}
{{- range include "barnabas.property" (dict "pod" $pod "key" "listeners") | nospace | splitList "," -}}
{{- with regexFind ":[1-9][0-9]*$" . }}{{ $ports = append $ports (trimPrefix ":" .) }}{{ end -}}
{{- end -}}
{{ uniq $ports | toJson }}
{{- end -}}

{{- define "barnabas.networkNotes" -}}
{{- $policy := include "barnabas.nodePolicy" . -}}
{{- if hasPrefix "other:" $policy }}

The NetworkPolicy {{ trimPrefix "other:" $policy }} selects the nodes, so the chart adds none for them.
Admit only the release's pods to the ports {{ include "barnabas.closedPorts" . | fromJsonArray | join " and " }}.
{{- end -}}
{{- end -}}
