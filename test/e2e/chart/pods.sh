#!/usr/bin/env bash
# The steps of an operator of the chart without autopilot. run.sh starts it.
# shellcheck disable=SC2154 # the variables of cluster.sh
[ "${1:-}" = inside ] || exec unshare --map-root-user --net --mount "$0" inside
# shellcheck source=/dev/null
. "$(dirname "$0")/kubelet.sh"

step "three members form a cluster, and the jobs turn authentication on and take a backup"
piloted() { render "$@" && grep -c ETCD_AUTOPILOT "$dir/objects"; }
same "$(piloted replicaCount=3) $(piloted replicaCount=3 --dry-run=client)" "1 0" "autopilot with and without lookup"
apply replicaCount=3,autopilot=false
same "$(piloted replicaCount=3 --is-upgrade)" 0 "autopilot after an upgrade"
helm_refuses replicaCount=5,autopilot=true,auth.clusterSecret.existingSecret=s "second upgrade"
password=$(secret)
pods 0 1 2
for again in 1 2; do hook || fail "run $again of the hook: $(cat "$dir/hook.log")"; done
"$binary" ctl --endpoints my-cairn:2379 put greeting hello >/dev/null 2>&1 && fail "a client without a user can write"
same "$(ctl put greeting hello)" OK "a put of root"
out=$(container 0 "$(object CronJob .spec.jobTemplate.spec.template.spec)" 2>&1) || fail "backup: $out"
[ "$(find "$dir/backups" -name 'backup-*.db' | wc -l)" = 1 ] || fail "no backup: $out"

step "HTTP works under the names of the services"
status_under() { curl -s -o /dev/null -w '%{http_code}' -H "Host: $1" "${@:2}" http://my-cairn:2379/v3/auth/status -d '{}'; }
for name in "${service[@]}" "$domain" my-cairn-headless my-cairn-0.my-cairn-headless; do
	same "$(status_under "$name")" 200 "$name"
done
same "$(status_under other.example -H "Origin: http://other.example")" 421 "a browser under another name"

step "a pod with a lost volume names the command that replaces it"
stop pod2
rm -r "$dir/pod2"
pod_refuses 2 "member replace"
apply replicaCount=3,initialClusterState=existing
pod_refuses 2 "member replace"
read -ra printed < <(grep -o 'member replace .*2380$' "$dir/pod2.log")
ctl "${printed[@]}" --wait 1m >"$dir/replace.log" &
replacing=$!
eventually grep -qs "to be started" "$dir/replace.log" || fail "$(cat "$dir/replace.log")"
pods 2
wait $replacing || fail "$(cat "$dir/replace.log")"
has_data 2

step "a reinstallation keeps data and password"
uninstall pod0 pod1 pod2
helm_refuses replicaCount=1 "without a majority"
helm_refuses replicaCount=5 "second cluster"
apply replicaCount=3
same "$(secret)" "$password" "the password"
pods 0 1 2
hook || fail "$(cat "$dir/hook.log")"
has_data 0 1 2

step "a reinstallation without the secret asks for the password"
uninstall pod0 pod1 pod2
rm "$dir/api/secrets.my-cairn"
helm_refuses replicaCount=3 auth.rbac.rootPassword
apply replicaCount=3 --dry-run=client
pods 0 1 2
hook && fail "the hook accepts a wrong password"
says hook "another password"
apply "replicaCount=3,auth.rbac.rootPassword=$password"
hook || fail "$(cat "$dir/hook.log")"

step "a higher replicaCount makes no second cluster"
uninstall pod0 pod1 pod2
rm -r "$dir"/pod? "$dir"/api/persistentvolumeclaims.*
apply replicaCount=1,autopilot=false
pods 0
hook || fail "$(cat "$dir/hook.log")"
same "$(ctl put greeting hello)" OK "a put of root"
helm_refuses replicaCount=3 "member add my-cairn-1 --auto-promote --peer-urls http://my-cairn-1.$domain:2380"
render replicaCount=3 --dry-run=client || fail "$(cat "$dir/helm.log")"
for i in 1 2; do pod_refuses $i "member add my-cairn-$i"; done

step "members are added and removed one at a time"
for i in 1 2; do
	eventually add $i || fail "$(cat "$dir/add.log")"
	apply "replicaCount=$((i + 1)),initialClusterState=existing"
	pods $i
	has_data $i
done
helm_refuses replicaCount=1 "member remove"
remove() { ctl member remove "$(ctl member list | grep "my-cairn-$1" | cut -d, -f1)" >"$dir/remove.log"; }
for i in 2 1; do eventually remove $i || fail "$(cat "$dir/remove.log")"; done
apply replicaCount=1,remainingMembers=1
stop pod0 pod1 pod2
pods 0
has_data 0

step "a new installation begins with the archive of the old one"
archive=archive.url=$dir/archive,archive.existingClaim=shared,archive.encrypt=false
apply "$archive"
stop pod0
pods 0
eventually compgen -G "$dir/archive/*/base/*/done" >/dev/null || fail "no base: $(tail "$dir/pod0.log")"
uninstall pod0
rm -r "$dir"/pod? "$dir"/api/persistentvolumeclaims.*
archive+=,replicaCount=3,startFromArchive.url=$dir/archive,startFromArchive.at=latest
helm_refuses "$archive" bumpRevision
helm_refuses "$archive,startFromArchive.bumpRevision=1,startFromArchive.at=10m" "another moment"
apply "$archive,startFromArchive.bumpRevision=1,autopilot=false"
for i in 0 1 2; do restore $i; done
pods 0 1 2
has_data 0 1 2

step "the key of the archive encrypts the backups, and a new installation begins with one"
"$binary" archive key "$dir/certs/archive.key" >/dev/null 2>&1 || fail "no key"
apply replicaCount=3,archive.existingSecret=key
out=$(container 0 "$(object CronJob .spec.jobTemplate.spec.template.spec)" 2>&1) || fail "backup: $out"
backup=$(compgen -G "$dir/backups/backup-*.db.age") || fail "no encrypted backup: $out"
grep -q greeting "$backup" && fail "the backup has plain text"
uninstall pod0 pod1 pod2
rm -r "$dir"/pod? "$dir"/api/persistentvolumeclaims.*
snapshot=startFromSnapshot.enabled=true,startFromSnapshot.existingClaim=c
apply "$snapshot,startFromSnapshot.snapshotFilename=${backup##*/},archive.existingSecret=key,replicaCount=1,autopilot=false"
restore 0
pods 0
has_data 0
