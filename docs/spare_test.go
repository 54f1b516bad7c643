//go:build e2e && unix

package docs

import (
	"flag"
	"strings"
)

// The pages name their members. So with this flag, another member founds the cluster in the place
// of the third one. The third one comes as a spare, replaces it, and is in no machine's list.
var afterSpare = flag.Bool("after-spare", false,
	"run the pages about clusters after a spare has replaced a member")

// succeeds waits until the second member votes in the place of the first one.
func succeeds(gone, spare string) string {
	return until("cairn member list | grep -q ', "+spare+",.*false'") +
		"test -z \"$(cairn member list | grep ', " + gone + ",')\"\n"
}

// secureAfterSpare changes the first steps of guide/secure.md.
func secureAfterSpare(sh func(string) string) func(string) string {
	founders := strings.NewReplacer("m3=10.0.0.3", "m9=10.0.0.9", "in 1 2 3;", "in 1 2 9;")
	done := false
	return func(script string) string {
		if done {
			return sh(script)
		}
		out := sh(founders.Replace(script))
		if done = strings.Contains(script, "cluster init"); done {
			sh(`cairn cluster add prod --spare --member m3=10.0.0.3
				scp prod/m3/* root@10.0.0.3:/etc/cairn/
				ssh root@10.0.0.3 'cd /etc/cairn; echo replace-after: 10s >>cairn.yaml
					systemctl enable cairn'
				` + until("cairn status | grep -q 'm3 waits: it is a spare'") +
				"ssh root@10.0.0.9 'systemctl stop cairn'")
			sh(succeeds("m9", "m3") + "cairn cluster remove prod m9; rm -r prod/m9")
		}
		return out
	}
}

// foundWithSpare starts the members of guide/cluster.md.
func (c *flagCluster) foundWithSpare() {
	c.list = strings.Replace(c.list, "c=http://10.0.0.3", "i=http://10.0.0.9", 1)
	c.sh(c.list + c.start("a", "new") + c.start("b", "new") + c.start("i", "new") + serves("i") +
		"export ETCD_REPLACE_AFTER=10s\n" + c.start("c", "new") +
		until("grep -q 'it is a spare' c") + "kill $(cat i.pid)")
	c.sh(succeeds("i", "c"))
}
