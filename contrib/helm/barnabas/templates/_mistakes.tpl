{{/*
The mistakes in values that values.schema.json cannot find, one a line. A schema cannot compare
values, nor tell a number that YAML has made a float from an exact one that --set gives.
*/}}
{{- define "barnabas.mistakes" -}}
{{- if kindIs "float64" .Values.image.tag }}
image.tag must be quoted: YAML reads 1.10 as 1.1. The image is {{ include "barnabas.image" . }}.
{{- end -}}
{{- include "barnabas.numberMistakes" . -}}
{{- include "barnabas.directoryMistakes" . -}}
{{- end -}}

{{/* A float has all integers only below 2^53. barnabas.number restores the limits of a long. */}}
{{- define "barnabas.numberMistakes" -}}
{{- $configs := dict "config" .Values.config -}}
{{- range list "connect" "schemaRegistry" "restProxy" "backup" "standby" "console" -}}
{{- $_ := set $configs (print . ".config") (get $.Values . | default dict).config -}}
{{- end -}}
{{- range $section, $config := $configs -}}
{{- range $key, $value := $config -}}
{{- if kindIs "float64" $value -}}
{{- if and (or (ge $value 9007199254740992.0) (le $value -9007199254740992.0)) (eq (include "barnabas.number" $value) (toJson $value)) }}
{{ $section }}: {{ $key }} must be quoted: Helm rounds so large a number, here to {{ toJson $value }}.
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* Each directory of a node must be on a writable volume that outlives the pod. The innermost mount counts. */}}
{{- define "barnabas.directoryMistakes" -}}
{{- $pod := include "barnabas.nodePod" (dict "root" . "pool" "combined") | fromYaml -}}
{{- $settings := include "barnabas.dataSettings" $pod | fromJson -}}
{{- $persistent := dict "data" true -}}
{{- range .Values.volumes -}}
{{- /* A volume without a source is an emptyDir. */ -}}
{{- if omit . "name" "emptyDir" "ephemeral" "configMap" "secret" "projected" "downwardAPI" "image" }}{{ $_ := set $persistent (toString .name) true }}{{ end -}}
{{- end -}}
{{- range $dir := printf "%s,%s" $settings.logDirs $settings.metadataDir | nospace | splitList "," | compact | uniq -}}
{{- $innermost := "" -}}
{{- $kept := contains "$(" $dir -}}
{{- range (first $pod.spec.containers).volumeMounts -}}
{{- $prefix := print (toString .mountPath | clean) "/" -}}
{{- if and (hasPrefix $prefix (print (clean $dir) "/")) (gt (len $prefix) (len $innermost)) -}}
{{- $innermost = $prefix -}}
{{- $kept = and (hasKey $persistent (toString .name)) (not .readOnly) -}}
{{- end -}}
{{- end -}}
{{- if not $kept }}
the directory {{ $dir }} is on no writable, persistent volume. Choose one below /data for log.dirs and metadata.log.dir, or mount a volume there.
{{- end -}}
{{- end -}}
{{- end -}}
