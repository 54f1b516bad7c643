package cairn

import (
	"io"
	"log/slog"

	"github.com/cairn-kv/cairn/internal/config/flags"
	"github.com/cairn-kv/cairn/internal/datadir"
)

// BackupConfig says what Backup copies, and where to.
//
// Deprecated: see Backup.
type BackupConfig struct {
	DataDir string
	WALDir  string // "" if the log is in DataDir
	To      string // becomes a data directory
	ToWAL   string // "" to put the log into To
}

// Backup copies the files of a member, which may run meanwhile. The copy has a new identity: start
// it with ForceNewCluster.
//
// Deprecated: save a snapshot with package client/snapshot, or run "cairn backup".
func Backup(c BackupConfig) error {
	return datadir.Backup(datadir.Dir{Path: c.DataDir, WALPath: c.WALDir},
		datadir.Dir{Path: c.To, WALPath: c.ToWAL})
}

// ErrUnsound is what Verify returns if it has found faults.
//
// Deprecated: see Verify.
var ErrUnsound = datadir.ErrUnsound

// Verify checks the data directory of a stopped member, and writes its findings to w. walDir is ""
// if the log is in the data directory.
//
// Deprecated: run "cairn verify".
func Verify(w io.Writer, dataDir, walDir string) error {
	return datadir.Verify(w, datadir.Dir{Path: dataDir, WALPath: walDir})
}

// ParseArgs returns these errors for --help, which it has printed, and for --version.
//
// Deprecated: see ParseArgs.
var (
	ErrHelp    = flags.ErrHelp
	ErrVersion = flags.ErrVersion
)

// UsageError is what ParseArgs returns for a command line that it cannot read.
//
// Deprecated: see ParseArgs.
type UsageError = flags.UsageError

// ParseArgs makes a configuration from flags and ETCD_ variables, or from the file that they name.
// Help and warnings, such as for an unknown key in the file, go to out.
//
// Deprecated: set the fields of DefaultConfig.
func ParseArgs(args, environ []string, out io.Writer) (Config, error) {
	opts, err := flags.Parse(args, environ, out)
	if err != nil {
		return DefaultConfig(), err
	}
	if out != nil {
		opts.Log(slog.New(slog.NewTextHandler(out, &slog.HandlerOptions{Level: slog.LevelWarn})))
	}
	return Config(opts.Config), nil
}
