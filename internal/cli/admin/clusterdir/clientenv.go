package clusterdir

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/cairn-kv/cairn/internal/base/tlsfiles"
)

// ClientSettings is the file in each client's folder with the variables for its connection.
const ClientSettings = "client.env"

// InstalledClient returns where ClientSettings expects its folder, for readers other than a shell.
func InstalledClient(name string) string { return "/etc/" + name }

// clientPaths begins the file. systemd, Docker and Node.js take only NAME=VALUE, and Docker keeps
// quotes. A shell exports no such line, so the last one does that, and finds the folder wherever it
// is: only bash tells a file where it is. To the other readers, that line is one unused variable.
const clientPaths = `# For EnvironmentFile= and --env-file. If this folder is not %[1]s, change the paths.
ETCDCTL_CACERT=%[1]s/ca.crt
ETCDCTL_CERT=%[1]s/client.crt
ETCDCTL_KEY=%[1]s/client.key
# For a shell. In bash: . FOLDER/client.env    In another one: cd FOLDER && . ./client.env
cairn_folder=$(CDPATH= cd -- "$(dirname -- "${BASH_SOURCE:-.}")" >/dev/null && pwd); ` +
	`export ETCDCTL_CACERT="${cairn_folder:-}/ca.crt" ETCDCTL_CERT="${cairn_folder:-}/client.crt" ` +
	`ETCDCTL_KEY="${cairn_folder:-}/client.key" ETCDCTL_ENDPOINTS CAIRN_SPARES_OF CAIRN_SPARES; ` +
	`unset cairn_folder
`

// scriptOfPaths is what 0.11.0 has written in the place of clientPaths. Only a shell can read it.
const scriptOfPaths = `# In bash: . FOLDER/client.env    In another shell: cd FOLDER && . ./client.env
cairn_folder=$(CDPATH= cd -- "$(dirname -- "${BASH_SOURCE:-.}")" >/dev/null && pwd)
export ETCDCTL_CACERT="$cairn_folder/ca.crt"
export ETCDCTL_CERT="$cairn_folder/client.crt"
export ETCDCTL_KEY="$cairn_folder/client.key"
unset cairn_folder
`

var (
	plainEndpoints = regexp.MustCompile(`(?m)^ETCDCTL_ENDPOINTS=`)
	addressLines   = regexp.MustCompile(
		`(?m)^(export )?(ETCDCTL_ENDPOINTS|CAIRN_SPARES_OF|CAIRN_SPARES)=.*\n?`)
)

// clientEnv returns the file of a client, with the endpoints of the administrator's settings. old
// is the present file, or nil. The lines that an operator has added or changed there stay.
func clientEnv(name string, old, admin []byte) []byte {
	text := addressLines.ReplaceAll(old, nil)
	if !plainEndpoints.Match(old) {
		text = slices.Concat(fmt.Appendf(nil, clientPaths, InstalledClient(name)),
			bytes.Replace(text, []byte(scriptOfPaths), nil, 1))
	}
	if len(text) > 0 && !bytes.HasSuffix(text, []byte("\n")) {
		text = append(text, '\n')
	}
	members := strings.Join(urlsIn(endpointsLine.FindSubmatch(admin)), ",")
	text = fmt.Appendf(text, "ETCDCTL_ENDPOINTS=%s\n", members)
	if spares := sparesLine.FindSubmatch(admin); spares != nil {
		text = fmt.Appendf(text, "CAIRN_SPARES_OF=%s\nCAIRN_SPARES=%s\n", members,
			strings.Join(urlsIn(spares), ","))
	}
	return text
}

// Clients returns the names of the clients whose folders have their certificates. A folder that
// was renamed is that of no client.
func (d *Dir) Clients() (names []string) {
	entries, _ := os.ReadDir(d.Path(clientsFolder)) // a directory needs no client
	for _, e := range entries {
		certs, err := tlsfiles.ReadCertificates(d.ClientFiles(e.Name()).Cert)
		if err == nil && certs[0].Subject.CommonName == e.Name() {
			names = append(names, e.Name())
		}
	}
	return names
}

// updateClientEnvs adds the files that change to out. Without newEndpoints, those are only the
// ones that are missing, or that only a shell can read.
func (d *Dir) updateClientEnvs(out files, admin []byte, newEndpoints bool) error {
	for _, name := range d.Clients() {
		path := d.Path(clientsFolder, name, ClientSettings)
		old, err := os.ReadFile(path)
		if err != nil && !errors.Is(err, os.ErrNotExist) {
			return fmt.Errorf("update the endpoints of a client: %w", err)
		}
		switch {
		case newEndpoints, old == nil:
			out[path] = clientEnv(name, old, admin)
		case !plainEndpoints.Match(old) && endpointsLine.Match(old): // it keeps its endpoints
			out[path] = clientEnv(name, old, old)
		}
	}
	return nil
}
