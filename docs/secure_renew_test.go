//go:build e2e && unix

package docs

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// These sections of guide/tls.md need the cluster of guide/secure.md.
const (
	renewCertificates = "## Renew certificates"
	replaceCAs        = "## Replace the CAs"
	changeAddresses   = "## Change the addresses in the certificates"
)

// runningSecureCluster follows the first steps of guide/secure.md, and adds the client shop.
func runningSecureCluster(t *testing.T) func(string) string {
	sh, _, _ := secureShell(t)
	page := &reader{t, sh, readBlocks(t, "guide/secure.md")}
	for _, step := range []string{"cluster new", "for i in 1 2 3;", "cluster init", "prod shop"} {
		sh(page.commands(step))
	}
	return sh
}

// newAddresses gives each machine further addresses. Copied settings get the paths of its folder.
const newAddresses = `
on() { host=${1%%:*}; root=$top/127.0.0.${host##*.}; }
scp() { on "${!#}"; for f in "${@:1:$#-1}"; do moved "$f" >"$root/etc/cairn/${f##*/}"; done; }
`

// allMembersWork needs each member, and a connection to its leader.
var allMembersWork = until("cairn endpoint health --cluster") +
	"cairn get app/color | grep blue; ssh root@10.0.0.1 'systemctl start cairn-backup'\n"

func TestASecureClusterChangesItsAddresses(t *testing.T) {
	t.Parallel()
	run := runningSecureCluster(t)
	sh := func(script string) string {
		t.Helper()
		return run(newAddresses + strings.ReplaceAll(script, "10.0.1.", "127.0.1."))
	}
	blocks, _ := splitBlocks(t, "guide/tls.md", changeAddresses)
	page := follow(t, sh, blocks)
	page.run("sed -i")
	page.run("cluster renew")
	page.run("systemctl restart")
	page.await("cairn doctor")
	const updates = "cairn doctor | grep -o 'cairn member update .*' >updates"
	// Two members take the put. The doctor has a command for the third one only when it answers.
	sh(until("cairn put k v") + until(updates+"; test $(sort -u updates | wc -l) = 3") +
		". ./updates\n" + allMembersWork)
	require.NotContains(t, sh("cairn member list; cat prod/*.env prod/m*/*.{env,yaml}"), "127.0.0.")

	// One member moves, with the printed commands. A second renewal keeps its new address.
	require.Contains(t, sh(`sed -i s,//127.0.1.2:,//127.0.2.2:,g prod/m2/cairn.yaml
		cairn cluster renew prod >steps; cairn cluster renew prod`), "the old address of m2")
	sh(`eval "$(grep '^  s' steps)"; ` + until(updates) + ". ./updates\n" +
		until("cairn endpoint health --cluster"))
	require.NotRegexp(t, `127\.0\.1\.2|Warning`,
		sh("cairn cluster renew prod; cairn member list; cat prod/*.env prod/m*/*.{env,yaml}"))
}

func TestASecureClusterReplacesItsCAs(t *testing.T) {
	t.Parallel()
	sh := runningSecureCluster(t)
	blocks, _ := splitBlocks(t, "guide/tls.md", replaceCAs)
	page := follow(t, sh, blocks)
	const eachMember = `for url in ${ETCDCTL_ENDPOINTS//,/ }; do `
	sh(until("cairn endpoint health"))
	for _, step := range []string{"trust", "switch", "retire"} {
		sh("cp -r prod/clients/shop before-" + step)
		page.run("--ca " + step)
		sh("cd before-" + step + "; " + eachMember + `cairn put app/k v --endpoints $url \
			--cacert ca.crt --cert client.crt --key client.key; done`)
	}
	require.Equal(t, strings.Repeat("200 000 ", 3), sh(eachMember+`for c in retire trust; do
		curl -so /dev/null -w '%{http_code} ' --cacert $ETCDCTL_CACERT $url/version \
			--cert before-$c/client.crt --key before-$c/client.key || true; done; done`))

	// A new member needs new connections to the others, and their token.
	sh(`cairn cluster renew prod; cairn cluster add prod --member m4=10.0.0.4
		scp prod/m4/* root@10.0.0.4:/etc/cairn/
		ssh root@10.0.0.4 'cd /etc/cairn && systemctl enable cairn'
		` + until("cairn member list | grep -q 'm4.*false'") + allMembersWork)
}
