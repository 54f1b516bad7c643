{{- /*
Refuses changes that would split the cluster, stop it, or lock its users out. This file makes no
object. "lookup" finds nothing in "helm template": then only the members and the hook refuse.
*/ -}}
{{- $name := include "cairn.fullname" . -}}
{{- $namespace := .Release.Namespace -}}
{{- $want := int .Values.replicaCount -}}
{{- $running := int (include "cairn.presentReplicas" .) -}}
{{- $have := $running -}}
{{- $autopilot := include "cairn.autopilot" . -}}

{{- if and $autopilot $running -}}
{{- $claims := list -}}
{{- range untilStep $running $want 1 -}}
{{- $claim := printf "data-%s-%d" $name . -}}
{{- if lookup "v1" "PersistentVolumeClaim" $namespace $claim }}{{ $claims = append $claims $claim }}{{ end -}}
{{- end -}}
{{- with $claims -}}
{{- fail (printf "the new pods would get old volumes, with which a removed member cannot join. If \"cairn status\" still lists these members, bring them back with \"kubectl scale\". Otherwise run: kubectl delete pvc -n %s %s" $namespace (join " " .)) -}}
{{- end -}}
{{- end -}}

{{- /* After an uninstallation, or with no replicas, the volumes tell the number of members. */ -}}
{{- if and (not $have) .Values.persistence.enabled -}}
{{- range $i := until (int (add1 (mul 2 $want))) -}}
{{- if lookup "v1" "PersistentVolumeClaim" $namespace (printf "data-%s-%d" $name $i) -}}
{{- $have = add1 $i -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{- $last := int (include "cairn.lastSize" .) -}}
{{- if and $have $want $last (not $running) -}}
{{- $have = $last -}}
{{- if ne $want $last -}}
{{- fail (printf "the stopped cluster has %d members: start it with replicaCount=%d, and change the number afterwards" $last $last) -}}
{{- end -}}
{{- end -}}

{{- if and $autopilot $have (gt $want $have) -}}
{{- if include "cairn.replays" . -}}
{{- fail "the new pods could restore the archive as a second cluster: add --set initialClusterState=existing" -}}
{{- end -}}
{{- if and $running (not (lookup "apps/v1" "StatefulSet" $namespace $name | toJson | contains "ETCD_AUTOPILOT")) -}}
{{- fail "turn autopilot on first, and raise replicaCount in a second upgrade" -}}
{{- end -}}
{{- end -}}

{{- if and (not $autopilot) $have (gt $want $have) (ne .Values.initialClusterState "existing") -}}
{{- $next := printf "%s-%d" $name $have -}}
{{- $url := printf "%s://%s.%s:%v" (include "cairn.peerScheme" .) $next (include "cairn.domain" .) .Values.containerPorts.peer -}}
{{- fail (printf "replicaCount rises from %d to %d, so the new pods would begin a second cluster. Add one member at a time while the cluster runs: \"cairn ctl member add %s --auto-promote --peer-urls %s\", and then upgrade with --set replicaCount=%d --set initialClusterState=existing" $have $want $next $url (add1 $have)) -}}
{{- end -}}

{{- if and $want (le (mul 2 $want) $have) (ne (int .Values.remainingMembers) $want) -}}
{{- if and $autopilot $running -}}
{{- fail (printf "replicaCount=%d removes %d of %d members for good. To confirm that, add --set remainingMembers=%d" $want (sub $have $want) $have $want) -}}
{{- end -}}
{{- fail (printf "replicaCount=%d leaves the present cluster without a majority. First remove %s-%d and all later members with \"cairn ctl member remove ID\". Then repeat this command with --set remainingMembers=%d, and delete their volume claims" $want $name $want $want) -}}
{{- end -}}

{{- with .Values.auth.rbac -}}
{{- if and $.Release.IsInstall $have .create (not .rootPassword) (not .existingSecret) (not (lookup "v1" "Secret" $namespace $name)) -}}
{{- fail (printf "the volumes of an earlier installation are there, but the secret %s with the password of root is not. Set auth.rbac.rootPassword or auth.rbac.existingSecret to that password. For an empty cluster, delete the volume claims data-%s-*" $name $name) -}}
{{- end -}}
{{- end -}}

{{- /* To delete one of two equal names, Helm's patch deletes both. The next upgrade adds one again. */ -}}
{{- with include "cairn.doubledVariables" . -}}
{{- if not (or (include "cairn.replacesNoPod" $) (include "cairn.unchangedEnv" $)) -}}
{{- $second := eq (toString ($.Values.updateStrategy).type) "OnDelete" | ternary "--set updateStrategy.type=OnDelete,updateStrategy.rollingUpdate=null" "0 for the partition" -}}
{{- fail (printf "both the old chart and extraEnvVars set%s, and Helm would drop both values. Run this upgrade twice: with --set updateStrategy.type=RollingUpdate,updateStrategy.rollingUpdate.partition=%d, which replaces no pod, and then with %s" . $want $second) -}}
{{- end -}}
{{- end -}}
