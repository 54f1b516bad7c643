//go:build e2e && unix

package docs

import (
	"fmt"
	"os/exec"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/base/ports"
	"github.com/cairn-kv/cairn/test/process"
)

// aSecureMember starts a cluster in the folder prod, and defines as and denied.
func aSecureMember(t *testing.T) string {
	port, err := ports.Block(2)
	require.NoError(t, err)
	return fmt.Sprintf("%sp=%d; ", await, port) + `set -e
		cairn cluster new prod --local --member m1=127.0.0.1:$p
		cairn --config-file prod/m1/cairn.yaml >m1.log 2>&1 &
		cairn cluster init prod; . prod/admin.env
		as() (. prod/clients/$1/client.env; shift; cairn "$@")
		denied() { as "$@" 2>&1 | grep "permission denied"; }
	`
}

func TestANameMeansItsFolderItsQueueAndItsJob(t *testing.T) {
	t.Parallel()
	out := shellIn(t, t.TempDir())(aSecureMember(t) + `
		cairn put config/orders/color blue; cairn put config/orders-admin/password hunter2
		cairn cluster client prod orders --read config/orders --prefix queues/mails --prefix cron/sum
		as orders run --env config/orders -- printenv COLOR | grep blue
		denied orders get config/orders-admin/password
		denied orders put config/orders/color red
		denied orders put queues/mails2/a 1

		as orders lock cron/sum --once-per 24h -- touch ran; test -e ran
		as orders lock cron/sum --once-per 24h -- false
		as orders queue add queues/mails good; as orders queue add queues/mails bad
		as orders queue pause queues/mails; as orders queue resume queues/mails
		(. prod/clients/orders/client.env
			exec cairn queue work queues/mails --attempts 1 -- grep good) >worker.log 2>&1 &
		await "cairn get queues/mails.failed/ --prefix" bad; grep good worker.log
		as orders queue list queues/mails

		cp prod/clients/orders/client.crt before.crt
		cairn cluster client prod orders --read config/orders-admin | grep "keeps its certificate"
		cairn cluster client prod orders --read config/orders-admin
		cmp prod/clients/orders/client.crt before.crt
		as orders get config/orders-admin/password | grep hunter2
		as orders get config/orders/color | grep blue
		cairn cluster client prod orders --read queues/mails 2>&1 | grep "takes no right away"
		as orders queue add queues/mails good

		cairn cluster client prod ci --prefix config/orders --read orders
		mkdir settings; printf red >settings/color; as ci apply settings config/orders --yes
		cairn put config/orders/color hotfix
		await "cairn apply settings config/orders" "color was changed since the last apply, by root"
		as ci apply settings config/orders | grep "since the last apply, by another user"
		cairn cluster client prod prometheus
		cairn user delete orders
		cairn cluster client prod orders --read more 2>&1 | grep "was deleted"
		cairn cluster renew prod >renewed; cat renewed
		cmp prod/clients/orders/client.crt before.crt
		grep -c "to the client" renewed | grep -x 2`)
	require.Contains(t, out, "The user orders was deleted, and gets no new files.")
}

// Docker and systemd read the file in test/e2e/dist.
func TestEachReaderTakesTheVariablesOfAClient(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("node"); err != nil {
		process.SkipUnfit(t, "needs the command node")
	}
	out := shellIn(t, t.TempDir())(aSecureMember(t) + `
		cairn put app/color blue; cairn cluster client prod web --read app
		cp -r prod/clients/web "a folder"; cp -r prod/clients/web etc-web
		get="cairn get app/color --print-value-only"
		env -i PATH="$PATH" bash -euc '. "a folder/client.env"; cd /; '"$get"
		env -i PATH="$PATH" sh -euc 'cd "a folder"; . ./client.env; cd /; '"$get"
		sed -i "s,/etc/web,$PWD/etc-web," etc-web/client.env
		env -i PATH="$PATH" node --env-file=etc-web/client.env \
			-e 'child_process.execSync(process.argv[1], {stdio: "inherit"})' "$get"`)
	require.Contains(t, out, "blue\nblue\nblue\n")
}
