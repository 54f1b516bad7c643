package clusterdir

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/cairn-kv/cairn/internal/base/words"
)

// installed returns the path of a file on the member's machine.
func (d *Dir) installed(m Member, file string) string {
	if d.Local {
		return d.Path(m.Name, file)
	}
	return ConfigDir + "/" + file
}

// config returns cairn.yaml. YAML understands the quoted strings of Go.
func (d *Dir) config(m Member, all []Member, state string) (text []byte) {
	line := func(format string, args ...any) { text = fmt.Appendf(text, format+"\n", args...) }
	security := func(side, pair, ca string) {
		line("\n%s-transport-security:", side)
		line("  cert-file: %q", d.installed(m, pair+".crt"))
		line("  key-file: %q", d.installed(m, pair+".key"))
		line("  trusted-ca-file: %q", d.installed(m, ca))
		line("  client-cert-auth: true")
	}
	data, auditLog := "/var/lib/cairn", "/var/log/cairn/audit.log" // the unit file creates both
	if d.Local {
		data, auditLog = d.Path(m.Name, "data"), d.Path(m.Name, "audit.log")
	}
	line("# All options, with explanations: /usr/share/doc/cairn/examples/cairn.yaml")
	line("name: %q", m.Name)
	line("cluster-name: %q", filepath.Base(d.root))
	line("data-dir: %q", data)
	line("auto-compaction-retention: 1h")
	line("\n# For \"cairn history\" and \"cairn undo\": old values, also deleted secrets, in at most")
	line("# 2 GiB of the data directory, and who wrote them, in at most 1.1 GiB.")
	line("history-keep: 30d")
	line("audit-log: %q", auditLog)
	line("\nlisten-client-urls: %q", m.listening().ClientURL())
	line("advertise-client-urls: %q", m.ClientURL())
	line("listen-peer-urls: %q", m.listening().PeerURL())
	line("cluster-secret-file: %q", d.installed(m, secretFile))
	if d.autopilot {
		line("autopilot: true")
	}
	line("\n# A start without data and a restore use these.")
	line("initial-advertise-peer-urls: %q", m.PeerURL())
	line("initial-cluster: %q", listOf(all))
	line("initial-cluster-state: %s", state)
	if state == "new" {
		line("%s", foundUntil(d.Now.Add(foundWithin)))
	}
	line("%s", d.token(all))
	line("\n# For an archive, give the key of \"cairn archive key\" to the user cairn,")
	line("# and put the AWS_ variables into /etc/cairn/archive.env, with mode 600.")
	line("# archive: s3://BUCKET/PREFIX")
	line("# archive-key-file: %q", d.installed(m, "archive.key"))
	security("client", "server", "ca.crt")
	security("peer", "peer", "peer-ca.crt")
	line("  # Only members have this CA and the secret. They may connect from any address.")
	line("  skip-client-san-verification: true")
	return text
}

// token returns the entry of the other members. It has to outlast the CA that it was made from.
func (d *Dir) token(members []Member) string {
	const key = "initial-cluster-token"
	for _, m := range slices.Concat(members, d.Folders()) {
		file, _ := d.readConfig(m.Name) // Open has checked it
		if _, set := file.Value(key); set {
			return strings.TrimSuffix(file.Entries[key].YAML, "\n")
		}
	}
	return fmt.Sprintf("%s: cairn-%.8x", key, d.peerCA.Leaf.SubjectKeyId)
}

// EndFounding keeps a member from founding a second cluster after it has lost its disk.
func (d *Dir) EndFounding(m Member) error {
	const key = "initial-cluster-state"
	if !d.autopilot || d.option(m.Name, key) != "new" {
		return nil
	}
	out := files{}
	err := d.setOption(out, m.Name, key+": existing")
	if err != nil {
		return err
	}
	return out.replace()
}

// variables returns a file for sh or systemd. It is the same on each system, because a directory
// may move to another one.
func variables(prefix, endpoints, ca, cert, key string) (text []byte) {
	for _, v := range [][2]string{
		{"ENDPOINTS", endpoints}, {"CACERT", ca}, {"CERT", cert}, {"KEY", key},
	} {
		text = fmt.Appendf(text, "%sETCDCTL_%s=%s\n", prefix, v[0], words.POSIX.Word(v[1]))
	}
	return text
}

func (d *Dir) backupEnv(m Member) []byte {
	return variables("", m.ClientURL(), d.installed(m, "ca.crt"), d.installed(m, "backup.crt"),
		d.installed(m, "backup.key"))
}

func (d *Dir) adminEnv(members []Member) []byte {
	f := d.ClientFiles(Admin)
	return variables("export ", clientURLs(members), f.CA, f.Cert, f.Key)
}

// AdminVariables returns what the administrator's settings set, for a shell that cannot read them.
func (d *Dir) AdminVariables() ([]words.Variable, error) {
	text, err := os.ReadFile(d.Path(AdminSettings))
	if err != nil {
		return nil, err
	}
	f := d.ClientFiles(Admin)
	endpoints := strings.Join(urlsIn(endpointsLine.FindSubmatch(text)), ",")
	all := []words.Variable{
		{Name: "ETCDCTL_ENDPOINTS", Value: endpoints},
		{Name: "ETCDCTL_CACERT", Value: f.CA},
		{Name: "ETCDCTL_CERT", Value: f.Cert},
		{Name: "ETCDCTL_KEY", Value: f.Key},
	}
	if spares := sparesLine.FindSubmatch(text); spares != nil {
		all = append(all, words.Variable{Name: "CAIRN_SPARES_OF", Value: endpoints},
			words.Variable{Name: "CAIRN_SPARES", Value: strings.Join(urlsIn(spares), ",")})
	}
	return all, nil
}

func clientURLs(members []Member) string {
	var urls []string
	for _, m := range members {
		urls = append(urls, m.ClientURL())
	}
	return strings.Join(urls, ",")
}

const endpointsAre = "export ETCDCTL_ENDPOINTS="

var endpointsLine = regexp.MustCompile(`(?m)^` + endpointsAre + `(\S+)`)

// The spares have a variable of their own, because etcd's tools and health checks expect a member
// at each endpoint. Package etcdctl reads it.
const sparesAre = `export CAIRN_SPARES_OF="$ETCDCTL_ENDPOINTS" CAIRN_SPARES=`

var sparesLine = regexp.MustCompile(`(?m)^` + regexp.QuoteMeta(sparesAre) + `(\S*).*\n?`)

// Endpoints returns those in the administrator's settings: first the members, then the spares.
func (d *Dir) Endpoints() ([]string, error) {
	text, err := os.ReadFile(d.Path(AdminSettings))
	if err != nil {
		return nil, err
	}
	found := endpointsLine.FindSubmatch(text)
	if found == nil {
		return nil, fmt.Errorf("%s needs a line %sURL,URL", d.Path(AdminSettings), endpointsAre)
	}
	return append(urlsIn(found), urlsIn(sparesLine.FindSubmatch(text))...), nil
}

// urlsIn returns the list in a match of endpointsLine or sparesLine.
func urlsIn(match [][]byte) []string {
	if match == nil {
		return nil
	}
	return strings.FieldsFunc(string(match[1]), func(r rune) bool {
		return strings.ContainsRune(`,'"`, r)
	})
}

// AddEndpoint adds that of a new member, and takes out those that no folder has any more.
func (d *Dir) AddEndpoint(m Member) error {
	old, err := d.Endpoints()
	if err != nil {
		return err
	}
	kept := slices.DeleteFunc(d.Folders(), func(o Member) bool {
		return o.ClientURL() == m.ClientURL() || !slices.Contains(old, o.ClientURL())
	})
	_, err = d.setEndpoints(strings.Split(clientURLs(append(kept, m)), ","), nil)
	return err
}

// RemoveEndpoints takes out some of them. If none would be left, it writes those of the others.
func (d *Dir) RemoveEndpoints(gone, others []string) error {
	left, err := d.Endpoints()
	if err != nil {
		return err
	}
	left = slices.DeleteFunc(left, func(url string) bool {
		return slices.Contains(gone, url) && !slices.Contains(others, url)
	})
	if len(left) == 0 {
		left = others
	}
	_, err = d.setEndpoints(left, others)
	return err
}

// setEndpoints writes the endpoints of members and spares. ofMembers are known to be no spares,
// whatever their folders say.
func (d *Dir) setEndpoints(all, ofMembers []string) (changed bool, _ error) {
	old, err := os.ReadFile(d.Path(AdminSettings))
	if err != nil {
		return false, err
	}
	var members, spares []string
	folders := d.Folders()
	for _, url := range all {
		isSpare := func(m Member) bool { return m.ClientURL() == url && d.IsSpare(m.Name) }
		if slices.ContainsFunc(folders, isSpare) && !slices.Contains(ofMembers, url) {
			spares = append(spares, url)
		} else {
			members = append(members, url)
		}
	}
	if len(members) == 0 {
		members, spares = spares, nil
	}
	oldSpares := sparesLine.FindSubmatch(old)
	if slices.Equal(members, urlsIn(endpointsLine.FindSubmatch(old))) &&
		slices.Equal(spares, urlsIn(oldSpares)) {
		return false, nil
	}
	lines := endpointsAre + words.POSIX.Word(strings.Join(members, ","))
	if spares != nil || oldSpares != nil { // an empty list replaces the one that a shell has
		lines += "\n" + sparesAre + words.POSIX.Word(strings.Join(spares, ","))
	}
	admin := endpointsLine.ReplaceAllLiteral(sparesLine.ReplaceAll(old, nil), []byte(lines))
	out := files{d.Path(AdminSettings): admin}
	if err := d.updateClientEnvs(out, admin, true); err != nil {
		return false, err
	}
	return true, out.replace()
}

// Member returns the member that a folder is for, if any. A renamed folder is for none: its
// certificates do not match the keys of a successor on the same machine.
func (d *Dir) Member(folder string) (Member, bool) {
	if d.option(folder, "name") != folder {
		return Member{}, false
	}
	for _, url := range d.listOption(folder, clientURLsOption) {
		address, secure := strings.CutPrefix(url, "https://")
		if secure {
			m, err := ParseMember(folder + "=" + address)
			return m, err == nil
		}
	}
	return Member{}, false
}
