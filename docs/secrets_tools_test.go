//go:build e2e && unix

package docs

import (
	"os/exec"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/process"
)

// The tables of this file have the ways in which the manuals of age and sops use their tools. The
// tool itself says what a program must get.

// way is a script, and a part of cairn's message if it refuses that way.
type way struct{ name, script, refusal string }

// Each script makes the file secret from the file plain, and may set the identities in $ids.
var waysOfAge = []way{
	{name: "the default key", script: `age -r $(age-keygen -y id) -o secret plain`},
	{name: "armor", script: `age -a -r $(age-keygen -y id) <plain >secret`},
	{name: "a key of before 1.4", script: `age-keygen -pq=false -o old; ids=old
		age -r $(age-keygen -y old) plain >secret`},
	{name: "several recipients",
		script: `age -r $(age-keygen -y other) -r $(age-keygen -y id) plain >secret`},
	{name: "a file of recipients", script: `(echo "# Ann"; age-keygen -y other; age-keygen -y id) >all
		age -R all plain >secret`},
	{name: "for an identity", script: `age -e -i id plain >secret`},
	{name: "the first of two identities", script: `age -e -i id plain >secret; ids="id other"`},
	{name: "the second of two identities", script: `age -e -i id plain >secret; ids="other id"`},
	{name: "both kinds of keys in one file", script: `age-keygen -pq=false | cat - id >both; ids=both
		age -e -i id plain >secret`},
	{name: "a key of the archive", script: `cairn archive key key; ids=key
		age -e -i key plain >secret`},
	{name: "an SSH key", refusal: "is a key of SSH", script: `ssh-keygen -q -t ed25519 -N "" -f ssh
		age -R ssh.pub plain >secret; ids=ssh`},
}

func TestTheWaysOfAge(t *testing.T) {
	t.Parallel()
	start := withAge(t)
	for _, w := range waysOfAge {
		t.Run(w.name, func(t *testing.T) {
			out := shellIn(t, t.TempDir())(start + aMember(t) + `
				printf 'correct horse' >plain; age-keygen -o id; age-keygen -o other; ids=id
				` + w.script + `
				age -d $(printf -- '-i %s ' $ids) secret | cmp - plain
				mkdir git; cp secret git/db_password.age; cairn apply git app --yes
				flags=$(printf -- '--identity %s ' $ids)
				cairn run --env app --files app=files $flags -- \
					sh -c 'printf %s "$DB_PASSWORD" >variable' || exit 0
				cairn render app rendered $flags
				for got in variable files/db_password rendered/db_password; do cmp plain $got; done
				echo "as with age"`)
			requireOutcome(t, w, out, "as with age")
		})
	}
}

func requireOutcome(t *testing.T, w way, out, success string) {
	if w.refusal == "" {
		require.Contains(t, out, success)
		return
	}
	require.Contains(t, out, w.refusal)
	require.NotContains(t, out, success)
}

// printedPipe runs the command that the refusal in the file error advises.
const printedPipe = "eval \"$(grep -o '`[^`]* | [^`]*`' error | tr -d '`' | sed s/KEYFILE/id/) --yes\"\n"

func TestAWholeFileOfAgeReachesItsProgramOrIsRefused(t *testing.T) {
	t.Parallel()
	out := shellIn(t, t.TempDir())(withAge(t) + aMember(t) + `
		age-keygen -o id; mkdir git; cairn put shop/common/DB_PASSWORD common
		echo DB_PASSWORD=hunter2 | age -e -i id >git/prod.env.age
		cairn apply git shop --expand --yes 2>error && exit 1
		cairn apply git whole --yes
		cairn run --env shop/common --env whole --identity id -- true 2>&1 | grep -e --files
		cairn run --files whole=files --identity <(cat id) -- grep hunter2 files/prod.env
		` + printedPipe + `
		cairn run --env shop/common --env shop/prod -- sh -c 'echo "got $DB_PASSWORD"'`)
	require.Contains(t, out, "got hunter2\n")
}

// Each script encrypts the file $f in the folder git. Its secret is DB_PASSWORD.
var waysOfSops = []way{
	{name: "YAML", script: `f=a.yaml; printf '# note\ndb:\n  password: hunter2\n' >$f; seal $f`},
	{name: "JSON", script: `f=a.json; echo '{"db": {"password": "hunter2"}}' >$f; seal $f`},
	{name: "dotenv", script: `f=a.env; echo DB_PASSWORD=hunter2 >$f; seal $f`},
	{name: "the ending .enc.yaml",
		script: `f=a.enc.yaml; echo 'db_password: hunter2' >$f; seal $f`},
	{name: "only some values", script: `f=a.yaml; printf 'host: a\ndb_password: hunter2\n' >$f
		seal --encrypted-regex password $f`},
	{name: "a file of rules", script: `f=a.yaml; echo 'db_password: hunter2' >$f
		printf 'creation_rules:\n  - age: %s\n' $public >../.sops.yaml; sops encrypt -i $f`},
	{name: "TOML, which sops takes for binary",
		script: `f=a.toml; echo 'db_password = "hunter2"' >$f; seal $f`},
	{name: "one binary value", script: `f=db_password; printf hunter2 >$f; seal $f`},
	{name: "INI, which --expand does not know",
		script: `f=a.ini; printf '[db]\npassword = hunter2\n' >$f; seal $f`},
}

func TestTheWaysOfSops(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("sops"); err != nil {
		process.SkipUnfit(t, "needs the command sops")
	}
	start := withAge(t)
	for _, w := range waysOfSops {
		t.Run(w.name, func(t *testing.T) {
			out := shellIn(t, t.TempDir())(start + aMember(t) + `
				age-keygen -o id; public=$(age-keygen -y id)
				export HOME=$PWD SOPS_AGE_KEY_FILE=$PWD/id SOPS_DISABLE_VERSION_CHECK=1
				seal() { sops encrypt --age $public -i "$@"; }
				mkdir git; cd git
				` + w.script + `
				cd ..; sops decrypt git/$f | grep hunter2

				cairn apply git shop --expand --yes 2>error && exit 1
				grep "is encrypted with sops" error
				cairn apply git/$f shop --expand --yes 2>error && exit 1
				test -z "$(cairn get shop --prefix)"
				` + printedPipe + `
				cairn run --env shop -- sh -c 'echo "$DB_PASSWORD$A_INI"' | grep hunter2

				cairn apply git whole --yes
				cairn run --env whole --identity id -- true 2>&1 | grep "is a file of sops"
				cairn run --files whole=files -- sops decrypt files/$f >got
				sops decrypt git/$f | cmp - got; echo "as with sops"`)
			requireOutcome(t, w, out, "as with sops")
		})
	}
}
