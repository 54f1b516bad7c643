package measure

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"time"

	"github.com/cairn-kv/cairn/bench/report"
	"github.com/cairn-kv/cairn/compat/process"
)

// timedCommand is a command for applications, beside the nearest work with etcd or without a store.
// Its lines are for sh, which has the programs in $CAIRN, $CLIENT and $ETCDCTL.
type timedCommand struct {
	work   string
	own    string
	other  string
	prints string  // a part of the output of own, which shows that it has done its work
	goal   float64 // times the other; 0 for none
}

// commandScenes time the commands at a usual size, and at ten times that.
func commandScenes(p *Plan) (scenes []*scene) {
	for _, factor := range []int{1, 10} {
		store := authorsStore{files: factor * p.Files, instances: factor * p.Files,
			secrets: factor * p.Files / 10, keys: factor * 5 * p.Files}
		sc := &scene{prepare: store.fill}
		for _, c := range store.commands() {
			sc.rows = append(sc.rows, c.row())
		}
		scenes = append(scenes, sc)
	}
	job := timedCommand{work: "a job of 0.2 s with lock --once-per, beside etcdctl lock",
		own:   `$CLIENT lock job-$$ --once-per 24h -- sh -c 'sleep 0.2; echo ran'`,
		other: `$ETCDCTL lock job-$$ -- sh -c 'sleep 0.2; echo ran'`, prints: "ran"}
	return append(scenes, &scene{rows: []row{job.row()}})
}

func (a authorsStore) commands() []timedCommand {
	const (
		getKeys      = "$ETCDCTL get keys/ --prefix"
		getInstances = "$ETCDCTL get web --prefix; $ETCDCTL get .cairn/ --prefix"
		scrape       = "curl -sf http://$ETCDCTL_ENDPOINTS/metrics"
	)
	addTasks := fmt.Sprintf("seq %d | $CLIENT queue add mails-$$ --lines", a.keys)
	return []timedCommand{
		{work: fmt.Sprintf("the first render of %d files, beside cp and sync", a.files),
			own:   "$CLIENT render files/ out-$$ && ls out-$$",
			other: "cp -r files out-$$ && sync -f out-$$ && ls out-$$", prints: "0", goal: 2.5},
		{work: fmt.Sprintf("the preview of undo for %d keys, beside get", a.keys),
			own: "$CAIRN undo gone/", other: getKeys, prints: "--yes", goal: 3.5},
		{work: fmt.Sprintf("services with %d instances, beside get", a.instances),
			own: "$CLIENT services", other: getInstances, prints: "healthy"},
		{work: fmt.Sprintf("a template of all services with %d instances, beside get", a.instances),
			own:   "rm -f targets.yml; $CLIENT render --confdir . && cat targets.yml",
			other: getInstances, prints: "10.0.0.1:80"},
		{work: fmt.Sprintf("a scrape of the metrics with %d instances", a.instances),
			own: scrape, other: scrape, prints: "cairn_program"},
		{work: fmt.Sprintf("run with %d secrets, beside get", a.secrets),
			own:   "$CLIENT run --env secrets --identity age.key -- env",
			other: "$ETCDCTL get secrets/ --prefix", prints: secretText},
		{work: fmt.Sprintf("top with %d keys in a prefix, beside get", a.keys),
			own: "$CAIRN top --once --sort growth", other: getKeys, prints: "keys/"},
		{work: fmt.Sprintf("queue add for %d lines", a.keys), own: addTasks, other: addTasks},
	}
}

func (c timedCommand) row() row {
	r := row{work: "commands: " + c.work, measure: corner(c.once).measure}
	if c.goal > 0 {
		r.targets = targets{times(report.Time, c.goal)}
	}
	return r
}

func (c timedCommand) once(ctx context.Context, s *subject) (time.Duration, error) {
	if s.Program.Kind == process.Etcd {
		return s.shell(ctx, c.other, "")
	}
	return s.shell(ctx, c.own, c.prints)
}

// shell runs a line in the folder of the server, and returns its time.
func (s *subject) shell(ctx context.Context, line, prints string) (time.Duration, error) {
	small, err := smallProgram()
	if err != nil {
		return 0, err
	}
	etcdctl, err := etcdctlPath()
	if err != nil {
		return 0, err
	}
	cmd := exec.CommandContext(ctx, "sh", "-c", line)
	cmd.Dir = s.Dir
	cmd.Env = append(os.Environ(), "ETCDCTL_ENDPOINTS="+s.Addr, "CAIRN="+s.Program.Path,
		"CLIENT="+small, "ETCDCTL="+etcdctl, "no_proxy=*")
	begin := time.Now()
	out, err := cmd.CombinedOutput()
	took := time.Since(begin)
	if err != nil || !bytes.Contains(out, []byte(prints)) {
		return 0, fmt.Errorf("measure: %q must print %q: %v\n%.2000s", line, prints, err, out)
	}
	return took, nil
}
