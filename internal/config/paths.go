package config

import (
	"cmp"
	"strings"

	"github.com/cairn-kv/cairn/internal/base/localpath"
)

const collectLogs = "Name a file, and let your log collector read it"

// CheckPaths covers each option that names a file or a directory to write.
func (c *Config) CheckPaths() error {
	return cmp.Or(
		localpath.CheckUnlessInUse("--data-dir", c.DataDir, localpath.UseArchive),
		localpath.CheckUnlessInUse("--wal-dir", c.WALDir, localpath.UseArchive),
		localpath.CheckUnlessInUse("--audit-log", c.AuditLog.File, collectLogs),
		c.checkLogOutputs())
}

func (c *Config) checkLogOutputs() (err error) {
	for _, output := range c.LogOutputs {
		lower := strings.ToLower(output) // a scheme may have capitals
		if strings.HasPrefix(lower, "file:///") || strings.HasPrefix(lower, "file://localhost/") {
			continue // etcd accepts these URLs here
		}
		err = cmp.Or(err, localpath.CheckUnlessInUse("--log-outputs", output, collectLogs))
	}
	return err
}
