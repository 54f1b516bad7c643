package cairnctl

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"

	"github.com/cairn-kv/cairn/internal/archive"
	"github.com/cairn-kv/cairn/internal/cli/etcd/etcdctl"
	"github.com/cairn-kv/cairn/internal/config/flags"
	histories "github.com/cairn-kv/cairn/internal/state/history"
)

// takeKeyOfMember reads the configuration file of a member, unless a key is named. The machine may
// have no member.
func (b *backups) takeKeyOfMember(configFile string) error {
	if _, err := os.Stat(configFile); b.keyFile != "" || errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	options, err := flags.Parse([]string{"--config-file", configFile}, nil, io.Discard)
	if err != nil {
		return fmt.Errorf("ETCD_CONFIG_FILE may name a key for the backup: %w. Correct the file, "+
			"or give --archive-key-file with the key, or with %s", err, archive.NoKey)
	}
	b.keyFile = options.Settings()["archive-key-file"]
	return nil
}

// encrypter returns nil if the next backup is not encrypted.
func (b *backups) encrypter() (etcdctl.Encrypter, error) {
	if b.keyFile == "" {
		return nil, b.checkNoKeyIsMissing()
	}
	keys, err := archive.ReadKeys(b.keyFile)
	if err != nil || !keys.Encrypts() {
		return nil, err
	}
	return keys.EncryptBackup, nil
}

// checkNoKeyIsMissing keeps a forgotten flag from putting plain text beside encrypted backups.
func (b *backups) checkNoKeyIsMissing() error {
	all, err := b.list()
	if err != nil || len(all) == 0 || !strings.HasSuffix(all[len(all)-1], encryptedSuffix) {
		return err
	}
	return fmt.Errorf("the last backup in %s is encrypted: name its key in --archive-key-file. "+
		"For a backup without encryption, give --archive-key-file %s", b.dir, archive.NoKey)
}

// readLine returns where the data in a backup come from.
func (b *backups) readLine(path string) (histories.Line, error) {
	return archive.LineOfBackup(path, b.keyFile)
}
