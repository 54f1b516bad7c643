package config

import (
	"cmp"
	"regexp"
	"runtime"

	"github.com/cairn-kv/cairn/internal/base/localpath"
)

const collectLogs = "Name a file, and let your log collector read it"

// localFileURL matches the URLs that etcd accepts as the output of a log.
var localFileURL = regexp.MustCompile(`(?i)^(file://(?:localhost)?)/`)

// CheckPaths covers each option that names a file or a directory to write.
func (c *Config) CheckPaths() error {
	return cmp.Or(
		c.checkNameAsPath(),
		localpath.CheckUnlessInUse("--data-dir", c.DataDir, localpath.UseArchive),
		localpath.CheckUnlessInUse("--wal-dir", c.WALDir, localpath.UseArchive),
		localpath.CheckUnlessInUse("--audit-log", c.AuditLog.File, collectLogs),
		c.checkLogOutputs())
}

// checkNameAsPath blames the right option if the data directory has its default.
func (c *Config) checkNameAsPath() error {
	if c.DataDir != "" && c.DataDir != c.Name+".etcd" {
		return nil
	}
	return localpath.CheckSyntax("--name, which names the data directory,", c.Name+".etcd")
}

func (c *Config) checkLogOutputs() (err error) {
	for _, output := range c.LogOutputs {
		if start := localFileURL.FindStringSubmatch(output); start != nil {
			output = localpath.OfFileURL(runtime.GOOS, output[len(start[1]):])
		}
		err = cmp.Or(err, localpath.CheckUnlessInUse("--log-outputs", output, collectLogs))
	}
	return err
}
