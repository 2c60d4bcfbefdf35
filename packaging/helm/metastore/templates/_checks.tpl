{{/* Refuses values that would harm the cluster. `lookup` finds nothing in `helm template`. */}}
{{- define "metastore.check" -}}
{{- $name := include "metastore.name" . -}}
{{- $replicas := int .Values.replicas -}}
{{- $shrinkTo := int .Values.shrinkTo -}}

{{- /* Kubernetes accepts a StatefulSet with a longer name, but then cannot label its pods. */ -}}
{{- if gt (len $name) 52 -}}
  {{- fail (printf "the name %s has more than 52 characters; choose a shorter name for the release" $name) -}}
{{- end -}}

{{- range .Values.extraArgs -}}
  {{- if regexMatch "^--(name|data-dir|config-file|initial-cluster(-state|-token)?|initial-advertise-peer-urls)(=|$)" . -}}
    {{- fail (printf "extraArgs must not have %s: the chart sets each member's identity" .) -}}
  {{- end -}}
  {{- if and (hasPrefix "--force-new-cluster" .) (gt $replicas 1) -}}
    {{- fail "extraArgs must not have --force-new-cluster: each member would become a cluster of its own" -}}
  {{- end -}}
{{- end -}}

{{- range .Values.extraEnvVars -}}
  {{- if regexMatch "^(POD_NAME|INITIAL_CLUSTER|(ETCD|METASTORE)_(NAME|DATA_DIR|CONFIG_FILE|INITIAL_CLUSTER(_STATE|_TOKEN)?|INITIAL_ADVERTISE_PEER_URLS|FORCE_NEW_CLUSTER))$" .name -}}
    {{- fail (printf "extraEnvVars must not have %s: the chart sets each member's identity and cluster" .name) -}}
  {{- end -}}
{{- end -}}

{{- /* A confirmation that stays in the values would also permit a later shrinking. */ -}}
{{- if and $shrinkTo (ne $shrinkTo $replicas) -}}
  {{- fail (printf "shrinkTo is %d, but replicas is %d; set shrinkTo=0" $shrinkTo $replicas) -}}
{{- end -}}

{{- /* The config map also knows the size while the StatefulSet is scaled to 0. */ -}}
{{- $set := lookup "apps/v1" "StatefulSet" .Release.Namespace $name -}}
{{- $map := lookup "v1" "ConfigMap" .Release.Namespace $name -}}
{{- $members := dig "data" "initial-cluster" "" $map | splitList "," | compact -}}
{{- $live := max (dig "spec" "replicas" 0 $set) (len $members) -}}
{{- if and (lt $replicas $live) (not $shrinkTo) -}}
  {{- fail (printf "lowering replicas from %d to %d can cost the quorum; first run `etcdctl member remove` for %s-%d and above, then set shrinkTo=%d" $live $replicas $name $replicas $replicas) -}}
{{- end -}}

{{- /* incident.py sets this while only some members may have the restored data. */ -}}
{{- if dig "metadata" "annotations" "metastore/restore-unfinished" "" $map -}}
  {{- fail "a restore is unfinished, and an upgrade would start members with different data; wait for `incident.py restore`, or run it again" -}}
{{- end -}}

{{- $first := include "metastore.initialCluster" . | splitList "," | first -}}
{{- if and $members (ne (first $members) $first) -}}
  {{- fail (printf "peer TLS and clusterDomain cannot change: the cluster has %s, and these values give %s" (first $members) $first) -}}
{{- end -}}

{{- if and .Release.IsUpgrade (not $map) -}}
  {{- range (lookup "apps/v1" "StatefulSet" .Release.Namespace "").items -}}
    {{- if and (ne .metadata.name $name) (deepEqual .spec.selector.matchLabels (include "metastore.selector" $ | fromYaml)) -}}
      {{- fail (printf "the name cannot change from %s to %s: an empty cluster would take this one's place" .metadata.name $name) -}}
    {{- end -}}
  {{- end -}}
{{- end -}}

{{- if and $set (ne (len $set.spec.volumeClaimTemplates) (include "metastore.claims" . | splitList "," | len)) -}}
  {{- fail "Kubernetes cannot change the volumes of a StatefulSet; to change archive.enabled, see \"Add the archive to a release\" in docs/reference/helm.md" -}}
{{- end -}}

{{- /* With Parallel, a rolling update deletes the highest pod even while a lower one is down. */ -}}
{{- if ne (toString .Values.updateStrategy) "OnDelete" -}}
  {{- $remedy := "set updateStrategy=OnDelete and delete the pods yourself; see \"Upgrade\" in docs/reference/helm.md" -}}
  {{- if and $members (not $set) -}}
    {{- fail (printf "the StatefulSet is gone, so the chart cannot tell whether a rolling update is safe; %s" $remedy) -}}
  {{- end -}}
  {{- $ready := dig "status" "readyReplicas" 0 $set | int -}}
  {{- if and (dig "spec" "replicas" 0 $set) (lt $ready $live) -}}
    {{- $hasOtherHash := ne (dig "metadata" "annotations" "metastore/pod-template-hash" "" $set) (include "metastore.podHash" .) -}}
    {{- /* `kubectl set image` leaves the hash as it is. */ -}}
    {{- $hasOtherImage := ne (first $set.spec.template.spec.containers).image (printf "%s:%s" .Values.image.repository .Values.image.tag) -}}
    {{- $resumes := and (eq $set.spec.updateStrategy.type "OnDelete") (lt (dig "status" "updatedReplicas" 0 $set | int) $live) -}}
    {{- if or $hasOtherHash $hasOtherImage $resumes -}}
      {{- fail (printf "only %d of %d members are ready, so a rolling update can cost the quorum; wait for them, or %s" $ready $live $remedy) -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- end -}}
