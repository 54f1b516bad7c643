// Package clustercmd has "cairn cluster". Package clusterdir keeps its files.
package clustercmd

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/cairn-kv/cairn/console"
	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/cli/admin/clusterdir"
	"github.com/cairn-kv/cairn/internal/cli/frame"
)

// clusterSetup is one run of "cairn cluster".
type clusterSetup struct {
	frame.Text
	shell        words.Shell
	dir          clusterdir.Dir
	members      []string
	prefixes     []string
	readPrefixes []string
	withPassword bool
	readOnly     bool
	spare        bool
	anew         bool
	rotates      bool
	rotationStep string
}

// Command returns "cairn cluster". It takes no flags and variables of etcdctl: its directory
// says how to connect, so that it cannot change another cluster.
func Command() *cobra.Command {
	s := &clusterSetup{shell: words.LocalShell, dir: clusterdir.Dir{Now: time.Now().UTC()}}
	create := s.command("new DIR --member NAME=HOST ...", 1, s.create,
		"Write the certificates and the configuration of a new cluster")
	create.Example = "  cairn cluster new prod --member m1=10.0.0.1 --member m2=10.0.0.2 " +
		"--member m3=10.0.0.3"
	create.Flags().BoolVar(&s.dir.Local, "local", false,
		"run all members on this machine from DIR, without the Debian package")
	users := s.command("init DIR", 1, s.initUsers,
		"Turn on authentication, after the first start of the members")
	users.Flags().BoolVar(&s.anew, "anew", false,
		"bootstrap an empty cluster on empty members, although the cluster has run before")
	add := s.command("add DIR --member NAME=HOST", 1, s.add,
		"Add a member to the running cluster, and write its files")
	add.Flags().BoolVar(&s.spare, "spare", false,
		"let the member wait without data, and replace a voter that is gone")
	client := s.command("client DIR NAME", 2, s.client,
		"Write a certificate for the user NAME, or give that client further prefixes")
	client.Long = `Writes a folder with a certificate for the user NAME. If that client exists, it keeps
its certificate, and gets the prefixes in addition to those that it has.

The prefix app/ means the keys in that folder. app also means the key, the queue and
the job of that name. Neither opens app2/.`
	client.Flags().StringArrayVar(&s.prefixes, "prefix", nil,
		"also create the user, who may read and write the keys with this `prefix`; repeatable")
	client.Flags().StringArrayVar(&s.readPrefixes, "read", nil,
		"also create the user, who may only read the keys with this `prefix`; repeatable")
	client.Flags().BoolVar(&s.withPassword, "with-password", false,
		"also give the user of --prefix a random password, which HTTP clients need")
	client.Flags().BoolVar(&s.readOnly, "read-only", false,
		"let the user of --prefix read and watch the keys, but not write them")
	browser := s.command("browser DIR NAME", 2, s.browser,
		"Write the files with which a browser opens the console as the client NAME")
	remove := s.command("remove DIR NAME", 2, s.remove,
		"Remove a member from the running cluster, and from admin.env")
	renew := s.command("renew DIR", 1, s.renew,
		"Renew all certificates, for the addresses in each cairn.yaml, and keep their keys")
	renew.Flags().StringVar(&s.rotationStep, "ca", "",
		"replace the CAs and all keys instead. The `step` is trust, then switch, then retire")
	for _, c := range []*cobra.Command{create, add} {
		c.Flags().StringSliceVar(&s.members, "member", nil,
			"a member, as `NAME=HOST[:PORT]`. Clients use PORT (2379), and members the next port")
	}
	for _, c := range []*cobra.Command{create, add, client, renew} {
		c.Flags().IntVar(&s.dir.Days, "days", 365, "lifetime of the certificates")
	}
	days := renew.Flag("days")
	days.Usage += ". Without this flag, a client other than root keeps a shorter one"
	renew.PreRun = func(*cobra.Command, []string) {
		s.dir.KeepShortClients, s.rotates = !days.Changed, renew.Flag("ca").Changed
	}
	return frame.Group("cluster", "Set up a cluster with TLS and users",
		create, users, add, remove, client, browser, renew)
}

func (s *clusterSetup) command(
	use string, arguments int, run func(context.Context, []string) error, short string,
) *cobra.Command {
	cmd := &cobra.Command{Use: use, Short: short}
	cmd.RunE = func(c *cobra.Command, args []string) error {
		if len(args) != arguments {
			return fmt.Errorf("usage: %s", c.UseLine())
		}
		if c.Name() != "new" {
			if err := s.dir.Open(args[0]); err != nil {
				return err
			}
		}
		// An interrupted command removes its files.
		ctx, stop := signal.NotifyContext(c.Context(), os.Interrupt, syscall.SIGTERM)
		defer stop()
		err := run(ctx, args)
		_, printed := s.WriteTo(c.OutOrStdout())
		return errors.Join(err, printed)
	}
	return cmd
}

func (s *clusterSetup) create(_ context.Context, args []string) (err error) {
	if len(s.members) == 0 {
		return errors.New("name each member, such as --member m1=10.0.0.1 --member m2=10.0.0.2")
	}
	members := make([]clusterdir.Member, len(s.members))
	for i, text := range s.members {
		if members[i], err = clusterdir.ParseMember(text); err != nil {
			return err
		}
	}
	if err := s.dir.Create(args[0], members); err != nil {
		return err
	}
	s.Line("Wrote %s. Keep it private, and back it up: only it has the keys of the CAs.", s.word())
	s.tellExpiry()
	if len(members) < 3 {
		s.Line("Warning: a cluster needs three members to survive the loss of one.")
	}
	s.tellStart(members...)
	s.Line("\nThen turn on authentication, and use the cluster:")
	s.Line("  cairn cluster init %s", s.word())
	s.Line("%s", s.loadSettings())
	s.Line("  cairn status")
	return nil
}

func (s *clusterSetup) client(ctx context.Context, args []string) error {
	name := args[1]
	endpoints, err := s.dir.Endpoints()
	if err != nil {
		return err
	}
	if err := s.checkAccesses(); err != nil {
		return err
	}
	if len(s.accesses()) > 0 && name != clusterdir.Admin && slices.Contains(s.dir.Clients(), name) {
		return s.addPrefixes(ctx, name)
	}
	password := ""
	if s.withPassword {
		password = rand.Text()
	}
	commit := func() error { return s.grant(ctx, name, password, false) }
	if len(s.accesses()) == 0 {
		if s.withPassword {
			return errors.New(`--with-password needs --prefix. Or create the user with "cairn user add"`)
		}
		if s.readOnly {
			return errors.New("--read-only needs --prefix: name the keys that the user may read")
		}
		commit = func() error { return s.checkNotDeleted(ctx, name) }
	}
	if err := s.dir.AddClient(name, password, commit); err != nil {
		return err
	}
	s.tellExpiry()
	if len(s.accesses()) == 0 {
		s.Line("No user was created: --prefix does that, or \"cairn user add %s --no-password\".", name)
		s.Line("Never create a deleted user again: its old certificate would work, too.")
		s.Line("Until \"cairn cluster init\" has run, each certificate allows everything.")
	}
	s.Line("\nCopy %s to the client. In that folder, it connects with:",
		filepath.Dir(s.dir.ClientFiles(name).Cert))
	s.Line("  --endpoints %s --cacert ca.crt --cert client.crt --key client.key",
		s.shell.Word(strings.Join(endpoints, ",")))
	s.Line("A shell gets the same from: . ./%s", clusterdir.ClientSettings)
	s.Line("So do EnvironmentFile= and --env-file, if the folder is %s.",
		clusterdir.InstalledClient(name))
	if s.withPassword {
		s.Line("Over HTTP, it also logs in, with the content of the file %s.", clusterdir.PasswordFile)
	} else {
		s.Line("The certificate names the user for gRPC only. For HTTP, see --with-password.")
	}
	return nil
}

// addPrefixes is "cluster client" for a client that exists.
func (s *clusterSetup) addPrefixes(ctx context.Context, name string) error {
	if s.withPassword {
		return fmt.Errorf("the client %s exists, and keeps its password, or stays without one: "+
			"choose another name, or leave out --with-password", name)
	}
	if err := s.grant(ctx, name, "", true); err != nil {
		return err
	}
	s.Line("The client %s exists. It keeps its certificate and its other permissions, and needs "+
		"no new files.", name)
	return nil
}

func (s *clusterSetup) browser(_ context.Context, args []string) error {
	password := rand.Text()
	if err := s.dir.WriteBrowserFiles(args[1], password); err != nil {
		return err
	}
	endpoints, err := s.dir.Endpoints()
	if err != nil {
		return err
	}
	folder := filepath.Dir(s.dir.ClientFiles(args[1]).Cert)
	s.Line("In the certificate settings of the browser:")
	s.Line("1. Trust %s as an authority.",
		filepath.Join(folder, clusterdir.BrowserCA))
	s.Line("   It holds only for localhost, the hosts of the members, and their subdomains.")
	s.Line("2. Import %s as your certificate. Its password is %s",
		filepath.Join(folder, clusterdir.BrowserPair), password)
	s.Line("3. Open %s%s", endpoints[0], console.Path)
	s.Line("Do this again after \"cairn cluster renew\", and for new members.")
	return nil
}

// word returns a path in the directory for a shell.
func (s *clusterSetup) word(names ...string) string {
	return s.shell.Word(s.dir.Path(names...))
}

func (s *clusterSetup) tellExpiry() {
	s.Line("The first new certificate expires on %s. Before that day, run: cairn cluster renew %s",
		s.dir.Expiry().Format(time.DateOnly), s.word())
}

func (s *clusterSetup) tellStart(members ...clusterdir.Member) {
	if s.dir.Local {
		s.Line("\nStart each new member in its own terminal:")
		for _, m := range members {
			s.Line("  cairn --config-file %s", s.word(m.Name, "cairn.yaml"))
		}
		return
	}
	s.Line("\nInstall the Debian package on each new machine. Copy its files, and start it:")
	for _, m := range members {
		s.tellCopy(m, "*")
		s.tellRemote(m, "cd "+clusterdir.ConfigDir+" && chown cairn: *.crt *.key *.secret && "+
			"systemctl enable --now --no-block cairn")
	}
}
