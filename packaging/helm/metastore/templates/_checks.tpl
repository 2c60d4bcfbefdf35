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

{{- $first := include "metastore.initialCluster" . | splitList "," | first -}}
{{- if and $members (ne (first $members) $first) -}}
  {{- fail (printf "peer TLS and clusterDomain cannot change: the cluster has %s, and these values give %s" (first $members) $first) -}}
{{- end -}}
{{- end -}}
