package config

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/cairn-kv/cairn/internal/base/localpath"
	"github.com/cairn-kv/cairn/internal/storage/objects"
)

// ArchiveConfig configures the archive, from which "cairn restore" restores any second. All members
// need the same one.
type ArchiveConfig struct {
	// URL is a directory that all members share, or s3://BUCKET/PREFIX. If empty: no archive.
	URL string
	// KeyFile is a file of "cairn archive key", or "none" for no encryption. It is required.
	KeyFile string
	// Keep is how far back a restore can go.
	Keep time.Duration
	// Every is the time between two uploads of the log.
	Every time.Duration
}

func (c *ArchiveConfig) check() error {
	switch err := checkArchiveURL(c.URL); {
	case c.URL == "":
	case err != nil:
		return err
	case c.KeyFile == "":
		return errors.New("--archive needs --archive-key-file, because the archive has all data " +
			"and login tokens: run \"cairn archive key FILE\", or say \"none\" for no encryption")
	case c.Every < time.Millisecond || c.Every > 30*time.Second: // it is late after a minute
		return fmt.Errorf("--archive-every must be from 1ms to 30s (set to %v)", c.Every)
	case c.Keep < time.Second:
		return fmt.Errorf("--archive-keep must be at least 1s, such as 7d (set to %v)", c.Keep)
	}
	return CheckArchiveKeyFile(c.KeyFile)
}

func checkArchiveURL(url string) error {
	at, err := objects.Parse(url)
	if err != nil {
		// Quotes around a URL also hide its scheme.
		return cmp.Or(localpath.CheckSyntax("--archive", url), fmt.Errorf("--archive: %w", err))
	}
	if at.Bucket != "" {
		return localpath.CheckSyntax("--archive", url)
	}
	return localpath.CheckSyntax("--archive", at.Path)
}

// CheckArchiveKeyFile refuses a key in place of a file name, before a message or the log shows it.
func CheckArchiveKeyFile(name string) error {
	if strings.Contains(name, "AGE-SECRET-KEY-") {
		return errors.New("--archive-key-file takes the name of a file, not the key itself")
	}
	return nil
}

func (c *Config) checkHistoryKeep() error {
	if keep := c.HistoryKeep; keep != 0 && (keep < time.Minute || keep > 365*24*time.Hour) {
		return fmt.Errorf("--history-keep must be 0, or from 1m to 365d (set to %v): "+
			"use --archive for a longer time", keep)
	}
	return nil
}
