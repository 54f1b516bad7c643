// Package clusterdir keeps the directory of "cairn cluster": the CAs of a cluster, and a folder
// for each member and each client. It asks no cluster.
//
// There are two CAs, so that no certificate of a client opens a peer port, whatever its name.
package clusterdir

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/cairn-kv/cairn/internal/base/localpath"
	"github.com/cairn-kv/cairn/internal/base/tlsfiles"
	"github.com/cairn-kv/cairn/internal/peer/clustersecret"
)

const (
	// ConfigDir is where the Debian package expects the files of a member.
	ConfigDir = "/etc/cairn"
	// AdminSettings is the file with the variables for an administrator's shell.
	AdminSettings = "admin.env"
	// PasswordFile is in the folder of a client that has one.
	PasswordFile = "password"
	// Admin and BackupUser are the users that have certificates from the start.
	Admin, BackupUser = "root", "cairn-backup"

	caFolder      = "ca"
	clientsFolder = "clients"
	secretFile    = "cluster.secret"
	localMark     = "local"     // an empty file in caFolder
	autopilotMark = "autopilot" // another one; the directories of earlier releases lack it
	foundedMark   = "founded"   // another one, which "cluster init" writes
)

// Dir is such a directory. Set Now and Days, then call Create or Open.
type Dir struct {
	Now  time.Time
	Days int // lifetime of certificates
	// KeepShortClients keeps Renew from lengthening the lifetime of clients other than Admin.
	KeepShortClients bool
	Local            bool // members run from their folders, without the package
	// DeletedClients get no new files from Renew and Rotate.
	DeletedClients []string

	root      string
	autopilot bool
	clientCA  tls.Certificate // for both ends of the client port
	peerCA    tls.Certificate
	step      RotationStep                 // the last one; Retire if no rotation has begun
	idleCAs   map[string]*x509.Certificate // those of a rotation that do not sign, by caNames
}

// Path returns the absolute path of a file in the directory.
func (d *Dir) Path(names ...string) string { return filepath.Join(d.root, filepath.Join(names...)) }

func (d *Dir) locate(path string) (err error) {
	if d.Days < 1 || d.Days > MaxDays {
		return fmt.Errorf("--days must be from 1 to %d", MaxDays)
	}
	if path == "" {
		return errors.New("the name of the directory is empty")
	}
	d.root, err = filepath.Abs(path)
	return err
}

// Create writes all files of a new cluster.
func (d *Dir) Create(path string, members []Member) error {
	if err := localpath.Check("cairn cluster new", path, localpath.CopyLater); err != nil {
		return err
	}
	if err := d.locate(path); err != nil {
		return err
	}
	for i, m := range members {
		if err := m.checkBeside(members[:i], d.Local); err != nil {
			return err
		}
	}
	secret := fmt.Appendln(nil, clustersecret.New())
	out := files{d.Path(caFolder, secretFile): secret, d.Path(AdminSettings): d.adminEnv(members)}
	d.autopilot, out[d.Path(caFolder, autopilotMark)] = true, nil
	if d.Local {
		out[d.Path(caFolder, localMark)] = nil
	}
	if err := errors.Join(checkFree(d.root),
		d.issue(out, d.Path(caFolder, "ca"), authority(tlsfiles.ClientCA), &d.clientCA),
		d.issue(out, d.Path(caFolder, "peer-ca"), authority(tlsfiles.PeerCA), &d.peerCA),
	); err != nil {
		return err
	}
	for _, m := range members {
		if err := d.member(out, m, secret, d.config(m, members, "new")); err != nil {
			return err
		}
	}
	out[d.Path(clientsFolder, Admin, ClientSettings)] =
		clientEnv(Admin, nil, out[d.Path(AdminSettings)])
	if err := d.client(out, Admin); err != nil {
		return err
	}
	return out.create(nil)
}

// Open reads the CAs of an existing directory.
func (d *Dir) Open(path string) error {
	if err := d.locate(path); err != nil {
		return err
	}
	_, err := os.Stat(d.Path(caFolder, localMark))
	d.Local = err == nil
	_, err = os.Stat(d.Path(caFolder, autopilotMark))
	d.autopilot = err == nil
	if err := d.loadCAs(); err != nil {
		return fmt.Errorf(`%w. Name the directory that "cairn cluster new" has written`, err)
	}
	return d.checkConfigs()
}

// AddMember writes the folder of a member that joins the others. It stays only if commit succeeds.
func (d *Dir) AddMember(m Member, others []Member, commit func() error) (Inherited, error) {
	return d.add(m, others, append([]Member{m}, others...), commit)
}

// AddSpare writes the folder of a member that waits until one of the voters is gone.
func (d *Dir) AddSpare(m Member, voters []Member) (none Inherited, _ error) {
	if !d.autopilot {
		return none, fmt.Errorf(`a spare needs autopilot: restart each member with "autopilot: `+
			`true" in its cairn.yaml, and create the empty file %s`, d.Path(caFolder, autopilotMark))
	}
	return d.add(m, voters, voters, nil)
}

func (d *Dir) add(m Member, others, listed []Member, commit func() error) (got Inherited, _ error) {
	if err := cmp.Or(m.checkBeside(others, d.Local),
		d.checkTrusted(others, clientCAName), d.checkTrusted(others, peerCAName)); err != nil {
		return got, err
	}
	secret, err := os.ReadFile(d.Path(caFolder, secretFile))
	out := files{}
	if err := errors.Join(err, checkFree(d.Path(m.Name)),
		d.member(out, m, secret, d.config(m, listed, "existing"))); err != nil {
		return got, err
	}
	got, err = d.inherit(out, m, others)
	if err != nil {
		return got, err
	}
	return got, out.create(commit)
}

// AddClient writes the folder of a client. It stays only if commit succeeds, or is nil. The
// password may be empty.
func (d *Dir) AddClient(name, password string, commit func() error) error {
	if err := cmp.Or(checkName(name, BackupUser),
		d.checkTrusted(d.Folders(), clientCAName)); err != nil {
		return err
	}
	admin, err := os.ReadFile(d.Path(AdminSettings))
	if err != nil {
		return err
	}
	out := files{d.Path(clientsFolder, name, ClientSettings): clientEnv(name, nil, admin)}
	if password != "" {
		out[d.Path(clientsFolder, name, PasswordFile)] = []byte(password)
	}
	if err := errors.Join(checkFree(d.Path(clientsFolder, name)), d.client(out, name)); err != nil {
		return err
	}
	return out.create(commit)
}

// ClientFiles returns the files with which a client connects.
func (d *Dir) ClientFiles(name string) tlsfiles.Files {
	path := d.Path(clientsFolder, name, "client")
	return tlsfiles.Files{Cert: path + ".crt", Key: path + ".key",
		CA: d.Path(clientsFolder, name, "ca.crt")}
}

func (d *Dir) client(out files, name string) error {
	out[d.ClientFiles(name).CA] = d.trusted(clientCAName)
	return d.issue(out, d.Path(clientsFolder, name, "client"),
		leaf(name, x509.ExtKeyUsageClientAuth), &d.clientCA)
}

func (d *Dir) member(out files, m Member, secret, config []byte) error {
	const accepts, dials = x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth
	out[d.Path(m.Name, "cairn.yaml")] = config
	out[d.Path(m.Name, backupFile)] = d.backupEnv(m)
	out[d.Path(m.Name, secretFile)] = secret
	out[d.Path(m.Name, "ca.crt")] = d.trusted(clientCAName)
	out[d.Path(m.Name, "peer-ca.crt")] = d.trusted(peerCAName)
	server := withHosts(leaf(m.Name, accepts), append([]string{m.Host}, localHosts...)...)
	peer := withHosts(leaf(m.Name, accepts, dials), m.Host)
	return cmp.Or(
		d.issue(out, d.Path(m.Name, "server"), server, &d.clientCA),
		d.issue(out, d.Path(m.Name, "peer"), peer, &d.peerCA),
		d.issue(out, d.Path(m.Name, "backup"), leaf(BackupUser, dials), &d.clientCA))
}
