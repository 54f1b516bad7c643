//go:build e2e && unix

package docs

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/manual"
)

// flagCluster is the cluster of guide/cluster.md. Member a has the address 10.0.0.1, b has
// 10.0.0.2, and so on. The log of a member has its name.
type flagCluster struct {
	sh      func(string) string
	list    string // the line that sets CLUSTER
	command string
}

func startFlagCluster(t *testing.T, autopilot bool) flagCluster {
	sh := loopbackShell(t)
	page := follow(t, sh, readBlocks(t, "guide/cluster.md"))
	page.run("secret new")
	lines := strings.SplitAfterN(page.commands("--autopilot"), "\n", 3)
	require.Equal(t, "NAME=a IP=10.0.0.1 STATE=new\n", lines[0])
	c := flagCluster{sh, lines[1], lines[2]}
	if !autopilot {
		c.command = strings.Replace(c.command, "--autopilot", "", 1)
		status := page.take("sh", "cairn status", true)
		require.Len(t, status, 2) // only autopilot tells how many failures a cluster tolerates
	}
	if autopilot && *afterSpare {
		c.foundWithSpare()
	} else {
		sh(c.list + c.start("a", "new") + c.start("b", "new") + c.start("c", "new") +
			serves("a") + serves("b") + serves("c"))
	}
	if autopilot {
		page.await("cairn status")
	}
	return c
}

func (c flagCluster) start(name, state string) string {
	return inBackground(name, fmt.Sprintf("NAME=%s IP=10.0.0.%d STATE=%s\nexec %s",
		name, name[0]-'a'+1, state, c.command)) + "echo $! >" + name + ".pid\n"
}

// join runs a command that prints the settings of a member, and starts the member with them.
func (c flagCluster) join(command, name string) (output string) {
	log := "join-" + name
	return c.sh(inBackground(log, command) + "change=$!\n" +
		until("grep -q ^ETCD_INITIAL_CLUSTER= "+log) +
		"eval $(sed -n s/^ETCD_INITIAL_CLUSTER=/CLUSTER=/p " + log + ")\n" +
		c.start(name, "existing") + "wait $change || { cat " + log + "; exit 1; }; cat " + log)
}

// addToASecureCluster is the section that TestCommandsOfTheSecureGuide runs.
const addToASecureCluster = "### Add with cairn cluster"

func TestCommandsOfTheClusterGuides(t *testing.T) {
	t.Parallel()
	c := startFlagCluster(t, true)

	// Members count as healthy only after 5 s. Until then, the cluster refuses changes.
	_, blocks := splitBlocks(t, "guide/change-members.md", addToASecureCluster)
	page := follow(t, c.sh, blocks)
	page.shows(`ETCD_NAME="d"`, c.join(until(page.commands("member add")), "d"))
	page.await("cairn status")
	replaced := c.join(page.commands("member replace"), "e")
	page.shows(`ETCD_NAME="e"`, replaced)
	page.shows("promoted", replaced)
	require.NotContains(t, c.sh("cairn member list"), ", d,")
	page.shows("removed", c.sh(until(page.commands("member remove"))))

	// A member that its own list names joins by itself. Another one is a spare.
	start := func(name string) string {
		return inBackground(name, page.commands("NAME="+name)+"exec "+c.command)
	}
	c.sh(start("g") + "echo $! >g.pid\n" + start("f") + serves("f"))
	page.await("cairn status")
	c.sh("kill $(cat g.pid)")
	page.shows("The members are", c.sh(until(page.commands("member shrink"))))
	require.Equal(t, 3, strings.Count(c.sh("cairn member list"), ", started,"))
}

// recoveryBlocks returns the blocks about a lost quorum, and those about a lost disk.
func recoveryBlocks(t *testing.T) (quorum, disk []manual.Block) {
	all := readBlocks(t, "guide/recovery.md")
	i := slices.IndexFunc(all, func(b manual.Block) bool {
		return strings.Contains(b.Text, "already been bootstrapped")
	})
	require.Positive(t, i)
	return all[:i:i], all[i:]
}

func TestAMemberWithoutDataIsReplacedAsPrinted(t *testing.T) {
	t.Parallel()
	c := startFlagCluster(t, false)
	_, blocks := recoveryBlocks(t)
	page := follow(t, c.sh, blocks)
	page.shows("already been bootstrapped", c.sh(until("cairn put k v --endpoints 10.0.0.3:2379")+
		"kill -9 $(cat c.pid)\n"+ended("c.pid")+"mv c.etcd lost\n"+until("cairn put k v")+
		c.list+c.start("c", "new")+"wait $! || test $? = 1; cat c"))
	replaced := c.join(page.commands("member replace"), "c")
	page.shows(`ETCD_NAME="c"`, replaced)
	page.shows("promoted", replaced)
}

func TestCommandsOfTheRecoveryGuides(t *testing.T) {
	t.Parallel()
	sh, _, _ := secureShell(t)
	secure := readBlocks(t, "guide/secure.md")
	for _, b := range secure {
		if b.Language == "sh" && sh(b.Text) != "" && strings.Contains(b.Text, "cluster init") {
			break
		}
	}
	damaged := follow(t, sh, readBlocks(t, "guide/damaged-data.md"))
	sh(until("cairn endpoint health --cluster"))
	damaged.run("member heal")

	lose := func(n int) {
		sh(fmt.Sprintf("ssh root@10.0.0.%d 'systemctl stop cairn; rm -r /var/lib/cairn'", n))
	}
	lose(3)
	follow(t, sh, readBlocks(t, "guide/doctor.md")).await("cairn doctor")

	lose(2)
	blocks, _ := recoveryBlocks(t)
	page := follow(t, sh, blocks)
	page.await("cairn doctor")
	page.run("cairn recover")
	require.NotContains(t, sh("cairn member list"), "m2")
	page.run("for i in 2 3")
	page.await("cairn status")
	sh("ssh root@10.0.0.1 'systemctl stop cairn'")
	damaged.shows("The database had",
		sh("ssh root@10.0.0.1 '"+damaged.commands("cairn restore")+"'"))
}

// ended waits for the end of a process. Nobody may be there to collect its exit code.
func ended(pidFile string) string {
	return until(`! grep -qs "^State:.[^Z]" /proc/$(cat ` + pidFile + `)/status`)
}
