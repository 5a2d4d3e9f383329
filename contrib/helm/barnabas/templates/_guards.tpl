{{/*
Refuses values that would lose data or the quorum. Without an API server, as in helm template, lookup
finds nothing and only the values themselves are checked.
*/}}
{{- define "barnabas.guards" -}}
{{- with include "barnabas.mistakes" . }}{{ fail (print "correct these values:" .) }}{{ end -}}
{{- $name := include "barnabas.name" . -}}
{{- $voters := lookup "apps/v1" "StatefulSet" .Release.Namespace $name -}}
{{- $size := include "barnabas.size" $voters | int -}}
{{- if not $size -}}
{{- include "barnabas.guardClaims" . -}}
{{- else if gt (int .Values.replicas) $size -}}
{{- fail (printf "replicas cannot change from %d to %d: these nodes are the voters of the metadata quorum. Add nodes with the value brokers." $size (int .Values.replicas)) -}}
{{- end -}}
{{- include "barnabas.guardVoters" (dict "root" . "size" $size) -}}
{{- include "barnabas.guardBrokers" . -}}
{{- /* While no node is ready, the running settings may be the wrong ones. */ -}}
{{- if dig "status" "readyReplicas" 0 $voters -}}
{{- include "barnabas.guardData" (dict "old" $voters.spec.template "new" (include "barnabas.nodePod" (dict "root" . "pool" "combined") | fromYaml)) -}}
{{- end -}}
{{- end -}}

{{/*
The nodes of a StatefulSet; 0 if there is none. Those that kubectl scale has added have joined the
cluster, and those that it has stopped still belong to it.
*/}}
{{- define "barnabas.size" -}}
{{ max (dig "metadata" "annotations" "barnabas/replicas" 0 .) (dig "spec" "replicas" 0 .) }}
{{- end -}}

{{/* Only the voters in removedVoters may go away. It takes root and size. */}}
{{- define "barnabas.guardVoters" -}}
{{- $end := int .root.Values.replicas -}}
{{- $leaving := untilStep $end .size 1 -}}
{{- $unlisted := $leaving -}}
{{- range .root.Values.removedVoters -}}
{{- if lt (int .) $end }}{{ fail (printf "removedVoters lists %d, which is still one of the replicas" (int .)) }}{{ end -}}
{{- $unlisted = without $unlisted (int .) -}}
{{- end -}}
{{- if $unlisted -}}
{{- $ids := join "," $leaving -}}
{{- fail (printf "replicas cannot change from %d to %d: that would stop the voters %s with their replicas. To keep them, set replicas=%d. To remove them, run \"barnabas cluster drain\" and \"barnabas metadata-quorum remove-controller\" for each, and then set removedVoters={%s}." .size $end $ids .size $ids) -}}
{{- end -}}
{{- end -}}

{{/* Volumes outlive a release. Those of the voters must be a majority of the new voters, and no more than all. */}}
{{- define "barnabas.guardClaims" -}}
{{- $claims := list -}}
{{- $surplus := false -}}
{{- range until 5 -}}
{{- $claim := printf "data-%s-%d" (include "barnabas.name" $) . -}}
{{- if lookup "v1" "PersistentVolumeClaim" $.Release.Namespace $claim -}}
{{- $claims = append $claims $claim -}}
{{- $surplus = ge . (int $.Values.replicas) -}}
{{- end -}}
{{- end -}}
{{- if or $surplus (and $claims (le (len $claims) (div .Values.replicas 2))) -}}
{{- fail (printf "replicas=%d does not fit the existing volumes %s. Set the number of voters that wrote them, or use another release name." (int .Values.replicas) (join ", " $claims)) -}}
{{- end -}}
{{- end -}}

{{- define "barnabas.guardBrokers" -}}
{{- $end := add 100 .Values.brokers | int -}}
{{- $drained := list -}}
{{- range .Values.drainedBrokers -}}
{{- if lt (int .) $end }}{{ fail (printf "drainedBrokers lists %d, which is still one of the brokers" (int .)) }}{{ end -}}
{{- $drained = append $drained (int .) -}}
{{- end -}}
{{- $live := lookup "apps/v1" "StatefulSet" .Release.Namespace (printf "%s-broker" (include "barnabas.name" .)) -}}
{{- range untilStep $end (include "barnabas.size" $live | add 100 | int) 1 -}}
{{- if not (has . $drained) -}}
{{- fail (printf "brokers=%d would remove broker %d with its replicas. To keep it, set brokers=%s. To remove it, run \"barnabas cluster drain %d --execute\", and then add %d to drainedBrokers." (int $.Values.brokers) . (include "barnabas.size" $live) . .) -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* Compares the settings by which a node finds its data. It takes the pod templates old and new. */}}
{{- define "barnabas.guardData" -}}
{{- $old := include "barnabas.dataSettings" .old | fromJson -}}
{{- $new := include "barnabas.dataSettings" .new | fromJson -}}
{{- if and $old.clusterId $new.clusterId (ne $old.clusterId $new.clusterId) -}}
{{- fail (printf "the cluster id cannot change from %q to %q: the volumes belong to the first. Set clusterId to it, and no other id in env." $old.clusterId $new.clusterId) -}}
{{- end -}}
{{- if and $old.logDirs $new.logDirs -}}
{{- if ne (nospace $old.logDirs | splitList "," | first | clean) (nospace $new.logDirs | splitList "," | first | clean) -}}
{{- fail (printf "log.dirs cannot change from %q to %q: the first directory has the metadata log." $old.logDirs $new.logDirs) -}}
{{- end -}}
{{- end -}}
{{- if and $old.metadataDir $new.metadataDir (ne (clean $old.metadataDir) (clean $new.metadataDir)) -}}
{{- fail (printf "metadata.log.dir cannot change from %q to %q: the nodes would not find their metadata log." $old.metadataDir $new.metadataDir) -}}
{{- end -}}
{{- end -}}

{{/*
The cluster id, log directories and metadata directory of a pod template, as JSON. One that is given by
reference is empty. Without metadata.log.dir, the metadata log is in the first log directory.
*/}}
{{- define "barnabas.dataSettings" -}}
{{- $container := first .spec.containers -}}
{{- $given := dict -}}
{{- range $container.env -}}
{{- $_ := set $given .name (.value | default "" | toString | trim) -}}
{{- if not (or .value .valueFrom) }}{{ $_ := unset $given .name }}{{ end -}}
{{- end -}}
{{- range $container.args -}}
{{- $parts := trimPrefix "--override=" . | splitn "=" 2 -}}
{{- if $parts._1 }}{{ $_ := set $given $parts._0 $parts._1 }}{{ end -}}
{{- end -}}
{{- /* A later source overrides an earlier one. */ -}}
{{- $sources := dict
  "clusterId" (list "CLUSTER_ID" "KAFKA_KRAFT_CLUSTER_ID" "KAFKA_CLUSTER_ID")
  "logDirs" (list "KAFKA_CFG_LOG_DIRS" "KAFKA_LOG_DIRS" "BARNABAS_LOG_DIRS" "log.dirs")
  "metadataDir" (list "KAFKA_CFG_METADATA_LOG_DIR" "KAFKA_METADATA_LOG_DIR" "BARNABAS_METADATA_LOG_DIR" "metadata.log.dir") -}}
{{- $settings := dict -}}
{{- range $setting, $names := $sources -}}
{{- range $names }}{{ if hasKey $given . }}{{ $_ := set $settings $setting (get $given .) }}{{ end }}{{ end -}}
{{- end -}}
{{- $defaults := dict "logDirs" "" "metadataDir" (get $settings "logDirs" | nospace | splitList "," | first) -}}
{{- range $setting, $value := $defaults -}}
{{- if not (hasKey $settings $setting) }}{{ $_ := set $settings $setting $value }}{{ end -}}
{{- end -}}
{{ toJson $settings }}
{{- end -}}

{{/* A warning if clusterDomain differs from that of the running voters. It is right if the domain did change. */}}
{{- define "barnabas.domainChange" -}}
{{- $name := include "barnabas.name" . -}}
{{- $voters := lookup "apps/v1" "StatefulSet" .Release.Namespace $name -}}
{{- if dig "status" "readyReplicas" 0 $voters -}}
{{- $prefix := printf "%s-nodes.%s.svc." $name .Release.Namespace -}}
{{- $old := "" -}}
{{- range (first $voters.spec.template.spec.containers).env -}}
{{- if eq .name "KAFKA_INITIAL_CONTROLLERS" -}}
{{- $old = toString .value | regexFind (print (regexQuoteMeta $prefix) "[^:]+") | trimPrefix $prefix -}}
{{- end -}}
{{- end -}}
{{- if and $old (ne $old .Values.clusterDomain) -}}
clusterDomain changes from {{ $old }} to {{ .Values.clusterDomain }}, and with it every node's address. Unless the names of both domains resolve, run helm rollback.
{{- end -}}
{{- end -}}
{{- end -}}
