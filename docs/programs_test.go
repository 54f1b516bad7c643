//go:build e2e && unix

package docs

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/base/ports"
)

const wholePrograms = "## Whole programs for a secure cluster"

func TestCommandsOfTheLanguagesGuide(t *testing.T) {
	t.Parallel()
	_, blocks := splitBlocks(t, "guide/languages.md", wholePrograms)
	runBlocks(t, blocks, runningServer, "")
}

// The Python and the JavaScript program need libraries, which compat/libraries/run.sh installs.
// It names the interpreter in CAIRN_PYTHON, and the folder of npm in CAIRN_NODE_MODULES.
func TestProgramsOfASecureCluster(t *testing.T) {
	t.Parallel()
	sh, dir, _ := secureShell(t)
	examples, err := filepath.Abs("../examples/shop")
	require.NoError(t, err)
	out, err := exec.Command("go", "build", "-ldflags=-s -w", "-o", dir, examples).CombinedOutput()
	require.NoError(t, err, "%s", out)
	sh(`cairn cluster new prod --local --member m1=10.0.0.1
		cairn --config-file prod/m1/cairn.yaml >log 2>&1 &
		` + serves("log") + `cairn cluster init prod
		cairn cluster client prod shop --prefix app/
		cairn cluster client prod web --prefix app/ --with-password
		cairn cluster client prod nobody
		cp ` + examples + `/shop.* .`)

	python, modules := os.Getenv("CAIRN_PYTHON"), os.Getenv("CAIRN_NODE_MODULES")
	// The first endpoint is down, and somebody else has the lock for a while.
	before := "python3() { " + python + ` "$@"; }; export NODE_PATH=` + modules + `
		cairn del app/ --prefix >/dev/null
		lease=$(cairn lease grant 2 | cut -d' ' -f2)
		for key in report/$lease python js; do
			cairn put app/locks/$key '' --lease $lease >/dev/null 2>&1 || true
		done
		ETCDCTL_ENDPOINTS=https://` + ports.Free(t) + ",$ETCDCTL_ENDPOINTS\n"
	blocks, _ := splitBlocks(t, "guide/languages.md", wholePrograms)
	page := follow(t, func(script string) string { return sh(before + script) }, blocks)
	page.run("./shop")
	require.Contains(t, sh(`SHOP_USER=web SHOP_PASSWORD=$(cat prod/clients/web/password) \
		./shop prod/clients/nobody $ETCDCTL_ENDPOINTS`), "created: false")
	for program, library := range map[string]string{"shop.py": python, "shop.js": modules} {
		if library == "" {
			page.take("sh", program, true)
			t.Logf("%s runs only in compat/libraries/run.sh", program)
			continue
		}
		page.run(program)
	}
}
