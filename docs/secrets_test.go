//go:build e2e && unix

package docs

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/base/ports"
	"github.com/cairn-kv/cairn/test/process"
)

// withAge begins a script that needs the commands of age.
func withAge(t *testing.T) string { return "export PATH=" + process.Age(t) + ":$PATH\n" }

func TestCommandsOfTheSecretsGuide(t *testing.T) {
	t.Parallel()
	runPage(t, "guide/secrets.md", withAge(t)+emptyServer, "")
}

// aMember defines start, and starts a member that keeps all that it can.
func aMember(t *testing.T) string {
	port, err := ports.Block(2)
	require.NoError(t, err)
	return fmt.Sprintf("%sp=%d; ", await, port) + `set -e
		export ETCDCTL_ENDPOINTS=127.0.0.1:$p XDG_STATE_HOME=$PWD/state
		cairn archive key archive.key; mkdir archive
		cairn --data-dir data --listen-client-urls http://127.0.0.1:$p --history-keep 1d \
			--advertise-client-urls http://127.0.0.1:$p \
			--listen-peer-urls http://127.0.0.1:$((p+1)) \
			--audit-log audit.log --archive $PWD/archive --archive-key-file archive.key \
			>member.log 2>&1 & member=$!
		await "cat member.log" "ready to serve"
	`
}

func TestAPlantedSecretIsOnlyInTheProgram(t *testing.T) {
	t.Parallel()
	out := shellIn(t, t.TempDir())(withAge(t) + aMember(t) + `
		secret=Zq8Planted4Kx; age-keygen -o id; age-keygen -o other
		seal() { printf %s "$1" | age -r $(age-keygen -y ${3:-id}) $2; }
		mkdir -p git/env git/files
		seal $secret -a >git/env/password; seal $secret >git/files/db.json
		cairn apply git app --values >preview.log 2>&1
		cairn apply git app --yes >apply.log 2>&1
		serve() {
			exec cairn run --env app/env --files app/files=plain --identity id --watch -- \
				sh -c 'echo "$0 $PASSWORD $(cat plain/db.json)" >>plain/seen; exec sleep 600' $1
		}
		serve first >run.log 2>&1 & run=$!
		await "cat plain/seen" "first $secret $secret"; await "ls state/cairn/settings" json

		seal $secret -a other | cairn put app/env/password
		await "cat run.log" "is not encrypted for this identity"
		cairn undo app/ --at rev:2 --values >undo.log 2>&1
		cairn history app/env/password --values >history.log
		cairn render app/files refused 2>render.log && exit 1
		grep "give --identity" render.log; test ! -e refused
		cairn render app/files plain/rendered --identity id >>render.log 2>&1
		grep -q $secret plain/rendered/db.json
		cairn backup backups >backup.log 2>&1
		# The archive is encrypted, and files are compressed, so their keys are searched, too.
		key=$(printf app/files/db.json | base64)
		await "cairn dump '' --archive archive --archive-key-file archive.key --at latest |
			tee archive.jsonl" $key
		cairn dump "" --backup backups/*.db | tee backup.jsonl | grep $key
		kill $run; wait $run || true; kill $member; wait $member || true
		test $(wc -l <plain/seen) = 1

		rm plain/db.json
		ETCDCTL_DIAL_TIMEOUT=1s serve offline >offline.log 2>&1 &
		await "cat plain/seen" "offline $secret $secret"

		grep -rlaF --exclude-dir=plain -e $secret -e $(printf %s $secret | base64 | cut -c1-16) . ||
			echo "found nowhere"`)
	require.Contains(t, out, "found nowhere")
}

func TestFilesGoBackWithTheProgram(t *testing.T) {
	t.Parallel()
	out := shellIn(t, t.TempDir())(aMember(t) + `
		cairn put app/mode good; cairn put app/sub/old 1
		test "$(cairn run --files app=once -- cat once/mode)" = good
		cairn run --files apq=once -- true 2>&1 | grep 'no key is below "apq/"'
		cat >program <<-'END'
			trap 'echo "stops with $(cat conf/mode)"; exit' TERM
			echo "starts with" $(cat conf/mode; echo; ls conf)
			grep -q bad conf/mode && exit 3
			while :; do sleep 0.1; done
		END
		cairn run --files app=conf --watch -- sh program >run.log 2>&1 &
		await "cat run.log" "starts with good mode sub"; await "ls state/cairn/settings" json
		cairn run --files app=conf -- true 2>&1 | grep "give each instance its own folder"
		cairn put app/../escape 1; await "cat run.log" "gets no file"; test ! -e escape
		printf '\nput app/mode bad\nput app/new 1\ndel app/sub/old\ndel app/../escape\n\n\n' |
			cairn txn
		await "grep -c 'starts with good mode sub' run.log" 2
		grep -E '^(starts|stops) ' run.log`)
	require.Contains(t, out, "starts with good mode sub\nstops with good\n"+
		"starts with bad mode new\nstarts with good mode sub\n")
}
