//go:build e2e && linux

package usecases

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/election"
	"github.com/cairn-kv/cairn/client/lock"
	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/relay"
	"github.com/cairn-kv/cairn/test/testtime"
)

var holderRounds = flag.Int("holder.rounds", 9, "faults in TestHoldersUnderFaults")

// The promise itself needs real time: a holder has a tenth of the TTL to stop.
const holderTTL = 10 * time.Second

// Each holder appends its fencing token and its number to one file, again and again. In this
// command a child does that, and goes on for a while after SIGTERM.
const holderScript = `work() { echo "$ETCD_LOCK_CREATE_REV $CAIRN_HOLDER"; sleep 0.05; }
(trap 'for i in $(seq 30); do work; done; exit' TERM; while work; do :; done) & wait`

// goHolder is the main function of a process that holds the lock, or leads, with the Go client.
func goHolder(kind, endpoints string) {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	c, err := client.New(client.Config{Endpoints: strings.Split(endpoints, ",")})
	if err != nil {
		panic(err)
	}
	hold := lock.Lock{Client: c, Name: "job", TTL: holderTTL}.Do
	if kind == "election" {
		hold = election.Election{Client: c, Name: "job", ID: "go", TTL: holderTTL}.Run
	}
	_ = hold(ctx, func(ctx context.Context, h *lock.Held) error {
		// real time: the pace of the holder
		for ; ctx.Err() == nil; time.Sleep(50 * time.Millisecond) {
			fmt.Println(h.Token(), os.Getenv("CAIRN_HOLDER"))
		}
		stop()
		return nil
	})
}

// contender is a process that holds the lock once.
type contender struct {
	*command
	kind string
	link relay.Link // to all members
}

func startContender(t *testing.T, g *process.Group, kind string, n int, log *os.File) *contender {
	c := &contender{kind: kind}
	var links []string
	for _, m := range g.Members {
		links = append(links, c.link.Listen(t, m.Client))
	}
	endpoints := strings.Join(links, ",")
	cmd := exec.Command(os.Args[0], kind, endpoints)
	if kind == "command" {
		cmd = exec.Command(process.Binary, "lock", "job", "--endpoints", endpoints,
			"--ttl", fmt.Sprint(holderTTL.Seconds()), "--", "sh", "-c", holderScript)
	}
	cmd.Env, cmd.Stdout = append(os.Environ(), fmt.Sprint("CAIRN_HOLDER=", n)), log
	c.command = startJob(t, cmd)
	return c
}

// work is one line of the holders' file.
type work struct {
	token  int64
	holder int
}

func readWork(t *testing.T, log *os.File) (all []work, newest work) {
	text, err := os.ReadFile(log.Name())
	require.NoError(t, err)
	for line := range strings.Lines(string(text)) {
		if !strings.HasSuffix(line, "\n") {
			break // it is being written
		}
		var w work
		_, err := fmt.Sscan(line, &w.token, &w.holder)
		require.NoError(t, err, line)
		if all = append(all, w); w.token > newest.token {
			newest = w
		}
	}
	return all, newest
}

// Each round harms the present holder. It has to end, and no line of it may follow one of the next
// holder. The two exceptions are those for which the cookbook demands a fencing token.
func TestHoldersUnderFaults(t *testing.T) {
	t.Parallel()
	g, rng := process.NewGroup(t, 3), random(46)
	admin := g.Connect()
	log, err := os.OpenFile(filepath.Join(t.TempDir(), "work"),
		os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	require.NoError(t, err)
	defer func() { _ = log.Close() }()

	var contenders []*contender
	holderAfter := func(last work) (next work) {
		testtime.Until(t, fmt.Sprintf("a holder after token %d", last.token), func() bool {
			running := 0
			for _, c := range contenders {
				if !c.ended() {
					running++
				}
			}
			if running < 3 {
				kind := []string{"command", "command", "lock", "election"}[rng.IntN(4)]
				contenders = append(contenders, startContender(t, g, kind, len(contenders), log))
			}
			_, next = readWork(t, log)
			return next.token > last.token
		})
		return next
	}
	faults := []string{"SIGTERM", "Ctrl-C", "SIGKILL", "SIGKILL of the group", "pause",
		"pause of the group", "cut", "deleted key", "pause of the quorum"}
	mayBeLate, order := map[int64]string{}, random(47)
	held := holderAfter(work{})
	for round := range *holderRounds {
		if round%len(faults) == 0 {
			order.Shuffle(len(faults), func(i, j int) {
				faults[i], faults[j] = faults[j], faults[i]
			})
		}
		// real time: the fault comes at a random moment
		time.Sleep(time.Duration(order.Int64N(int64(holderTTL / 3))))
		c, fault := contenders[held.holder], faults[round%len(faults)]
		t.Logf("seed %d, token %d, %s: %s", *seed, held.token, c.kind, fault)
		switch fault {
		case "deleted key":
			for _, kv := range get(t, admin, "job/", clientv3.WithPrefix()).Kvs {
				if kv.CreateRevision == held.token {
					testtime.Until(t, "a waiter", func() bool {
						holderAfter(work{}) // starts waiters
						return c.ended() || awaited(t, admin, string(kv.Key))()
					})
					_, err := admin.Delete(testtime.Context(t), string(kv.Key))
					require.NoError(t, err)
				}
			}
		case "cut":
			c.link.Pause()
		case "pause of the quorum":
			pauseFollowers(g, holderTTL+time.Second)
		default:
			if strings.HasPrefix(fault, "pause") && c.kind != "command" {
				mayBeLate[held.token] = "a frozen Go program"
			}
			c.harm(fault)
		}
		old := held
		held = holderAfter(old)
		if fault == "deleted key" && contenders[held.holder].kind != "command" {
			mayBeLate[old.token] = "a Go program after a deleted key"
		}
		c.link.Mend()
		c.signalGroup(syscall.SIGCONT)
		testtime.Until(t, "the end of the old holder", c.ended)
	}

	all, _ := readWork(t, log)
	highest, holders, late := int64(0), map[int64]int{}, map[string]int{}
	for _, w := range all {
		if _, known := holders[w.token]; !known {
			require.Greater(t, w.token, highest, "a fencing token has not grown")
			highest, holders[w.token] = w.token, w.holder
		}
		require.Equal(t, holders[w.token], w.holder, "two holders have one token")
		if w.token < highest {
			require.Contains(t, mayBeLate, w.token, "it has worked beside token %d", highest)
			late[mayBeLate[w.token]+", "+contenders[w.holder].kind]++
		}
	}
	t.Logf("%d holders, %d lines; late lines: %v", len(holders), len(all), late)
}

func pauseFollowers(g *process.Group, d time.Duration) {
	for _, m := range g.Followers() {
		m.Signal(syscall.SIGSTOP)
		defer m.Signal(syscall.SIGCONT)
	}
	time.Sleep(d) // real time: the length of the fault
}
