//go:build e2e

package release

import (
	"encoding/json"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"filippo.io/age"
	"github.com/stretchr/testify/require"
)

// This file has the cases of the survey for scripts. A new case counts from the next record on.

// untilStopped is a program that ends with its cairn, also if that is killed.
const untilStopped = "sleep 3600"

func (s *script) exitCodes() {
	s.do(`cairn put exit/a 1; mkdir same drift; printf 1 >same/a; printf 2 >drift/a; echo >plain`)
	s.start("cairn lock taken -- " + untilStopped)
	s.await("cairn locks taken/", "holder")
	const down = "env -u ETCDCTL_ENDPOINTS -u ETCDCTL_COMMAND_TIMEOUT -u ETCDCTL_DIAL_TIMEOUT " +
		"cairn --endpoints $NOBODY --command-timeout 100ms --dial-timeout 100ms "
	for _, c := range [][2]string{
		{"get: no such key", "cairn get nothing"},
		{"get: no server", down + "get a"},
		{"get: a login without a server", down + "get a --user a:b"},
		{"get: an unknown flag", "cairn get a --nonsense"},
		{"get: an unknown format", "cairn get a -w nonsense"},
		{"get: wrong arguments", "cairn get"},
		{"txn: invalid input", "echo nonsense | cairn txn"},
		{"watch: compacted", "cairn compaction 3 && cairn watch a --rev 1"},
		{"apply --exit-code: no drift", "cairn apply same exit/ --exit-code"},
		{"apply --exit-code: drift", "cairn apply drift exit/ --exit-code"},
		{"apply --exit-code: an error", "cairn apply missing exit/ --exit-code"},
		{"lock --no-wait: taken", "cairn lock taken --no-wait -- true"},
		{"lock --once-per: no server", down + "lock job --once-per 1h --no-wait -- true"},
		{"etcdctl lock: a signal", "etcdctl lock free -- sh -c 'kill -KILL $$'"},
		{"run: no key", "cairn run --env nothing -- true"},
		{"render: no key", "cairn render nothing out"},
		{"render: done", "cairn render exit out"},
		{"status: no server", down + "status"},
		{"doctor: no server", down + "doctor"},
	} {
		s.exit(c[0], c[1])
	}
	for command, line := range map[string]string{
		"run":           "cairn run --env exit -- ",
		"run --service": "cairn run --service exits --addr $NOBODY --shutdown-delay 0s -- ",
		"lock":          "cairn lock free -- ",
	} {
		s.exit(command+": the program exits with 3", line+"sh -c 'exit 3'")
		s.exit(command+": the program is missing", line+"./missing")
		s.exit(command+": the program cannot start", line+"./plain")
		s.exit(command+": a signal", "sh -c 'exit $1' - $("+line+"sh -c 'kill -USR1 $$'; echo $?)")
	}
}

// settings notes the variables that each key, and each file of "cairn apply", gives.
func (s *script) settings() {
	names := func(source, write, flags string) {
		out, _ := s.try("cairn del --prefix env/ >&2 && " + write + " >&2 && " +
			"cairn run --env env " + flags + " -- env")
		for line := range strings.Lines(out) {
			if name, ok := strings.CutSuffix(line, "=marker\n"); ok {
				s.found.add("env", source, "gives", name)
			}
		}
	}
	for _, key := range []string{"db/host", "db.host", "db-host", "db_host", "dbHost", "DB/Host",
		"a//b", "9lives", "größe", "hosts/0", "credentials.json"} {
		names("the key "+key, "cairn put env/"+key+" marker", "")
	}
	for file, content := range map[string]string{
		"a.yaml":       "db: {read-only: marker, hosts: [marker]}",
		"a.json":       `{"db": {"pools": [{"maxSize": "marker"}]}}`,
		"a.toml":       "db.host = 'marker'",
		"a.properties": "db.host=marker",
		"a.env":        "DB_HOST=marker",
	} {
		require.NoError(s.t, os.WriteFile(filepath.Join(s.dir, file), []byte(content), 0o600))
		names("the expanded file "+file, "cairn apply "+file+" env/ --expand --yes", "")
	}

	//lint:ignore SA1019 each release reads such keys
	identity := must(age.GenerateX25519Identity())(s.t)
	s.do("echo " + identity.String() + " >identity")
	secret := must(os.Create(filepath.Join(s.dir, "secret")))(s.t)
	encrypted := must(age.Encrypt(secret, identity.Recipient()))(s.t)
	must(io.WriteString(encrypted, "marker"))(s.t)
	require.NoError(s.t, encrypted.Close())
	require.NoError(s.t, secret.Close())
	for _, file := range []string{"db_password", "db_password.age", "credentials.json"} {
		names("the encrypted file "+file,
			"rm -rf in && mkdir in && cp secret in/"+file+" && cairn apply in env/ --yes",
			"--identity identity")
	}
}

func (s *script) queue() {
	const list, forms = "cairn queue list mails -w json", `mails(|\.taken|\.failed)/ID`
	s.do("cairn queue add mails bad")
	s.keys("a task that waits", "mails", forms)
	s.json("queue list", list)

	s.start(`cairn queue work mails --attempts 1 -- sh -c 'env >task; mv task "$(cat)"; ` +
		`test -e good && exec ` + untilStopped + `'`)
	s.await(list, `"state":"failed"`)
	s.keys("a task that is set aside", "mails", forms)
	for line := range strings.Lines(s.do("grep ^CAIRN_ bad")) {
		name, _, _ := strings.Cut(line, "=")
		s.found.add("env", "a task gives", name)
	}

	s.do("cairn queue add mails good")
	s.await("ls", "good")
	s.keys("a task that is taken", "mails", forms)
	s.do(`cairn queue pause mails && printf '\377' | cairn queue add mails`)
	s.json("queue list", list)

	const id = "1700000000000000000"
	s.do("cairn put mails/" + id + " by-hand")
	s.obeys("a put adds a task", "mails/ID", list, id)
	s.do("cairn put letters/" + id + " by-hand")
	s.obeys("a put begins a queue", "letters/ID", "cairn queue list letters -w json", id)
}

func (s *script) job() {
	const job = "cairn lock cron/report --once-per 876000h -- " // no test sees its next period
	s.exit("lock --once-per: done", job+"true")
	s.exit("lock --once-per: skipped", job+"false")
	s.keys("a job", "cron/", `cron/report\.last-run`)
	s.json("locks", "cairn locks cron/ -w json")
	s.do("cairn del cron/report.last-run")
	s.obeys("a deletion allows a run", "cron/report.last-run", job+"sh -c 'echo ran; exit 3'", "ran")
	s.json("locks", "cairn locks cron/ -w json")
	s.json("locks", "cairn locks taken/ -w json")
}

func (s *script) service() {
	const list = "cairn services web/ -w json"
	instance := func(address string) string {
		return "cairn run --service web --addr " + address + " --health tcp://$MEMBER --ttl 3600 " +
			"--shutdown-delay 0s --env shop --watch -- " + untilStopped
	}
	s.do("cairn put shop/size 1")
	s.start(instance("10.0.0.1:80")) // nobody connects to these addresses
	stopped := s.start(instance("10.0.0.2:80"))
	s.await(list, `"healthy".*"healthy"`)
	s.exit("services --wait: done", "cairn services web --wait")
	require.NoError(s.t, stopped.Cmd.Process.Signal(syscall.SIGTERM))
	s.await(list, `"ended"`)
	s.json("services", list)
	s.keys("an instance", "web/", `web/10.0.0.1:80`)
	s.keys("the record of an instance", ".cairn/", `\.cairn/instances/web/10.0.0.1:80`)
	s.json("get of an instance", "cairn get web/10.0.0.1:80 --print-value-only")

	s.do("cairn put web/10.0.0.1:80/drained maintenance")
	s.await("cairn get web/10.0.0.1:80 --count-only -w fields", `"Count" : 0`)
	s.await(list, `"drained"`)
	s.obeys("a put drains an instance", "web/10.0.0.1:80/drained", list, `"listed":0`)
	s.json("services", list)

	// This program fails with the new settings.
	s.do("cairn put pay/size 1")
	s.start("cairn run --service payments --addr 10.0.0.3:80 --health tcp://$MEMBER --ttl 3600 " +
		"--shutdown-delay 0s --env pay --watch -- sh -c '[ $SIZE = 1 ] && exec " + untilStopped + "'")
	s.await("cairn services payments/ -w json", `"healthy"`)
	s.do("cairn services payments --wait && cairn put pay/size 2")
	s.exit("services --wait: halted", "cairn services payments --wait")
	s.await("cairn services payments/ -w json", `"healthy".*"halt"`)
	s.json("services", "cairn services payments/ -w json")
}

// reports comes last, when the programs have problems.
func (s *script) reports() {
	s.json("ls", "cairn ls -w json")
	s.do("cairn put past/a 1 && cairn del past/a")
	s.json("history", "cairn history past/ --prefix -w json")
	s.json("get", "cairn get shop/size -w json")
	s.exit("status: a healthy member", "cairn status")

	// The other findings depend on the machine, and the reports of the members are not stable.
	s.await("cairn doctor -w json", "job-failed")
	var doctor struct{ Findings []map[string]any }
	out, _ := s.try("cairn doctor -w json")
	require.NoError(s.t, json.Unmarshal([]byte(out), &doctor))
	for _, f := range doctor.Findings {
		if slices.Contains([]any{"job-failed", "rollout-halted", "tasks-set-aside"}, f["code"]) {
			delete(f, "values") // they serve the translations of the console
			s.found.addFields("json doctor: .findings[]", f)
		}
	}
}
