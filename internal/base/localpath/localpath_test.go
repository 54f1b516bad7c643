package localpath

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOnlyURLsAreRefused(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, path := range []string{"", "-", "backups", "/a/b://c", "./s3://b", `C://a`, "12:30.db"} {
		require.NoError(t, Check("--to", path, CopyLater), path)
	}
	for _, path := range []string{"s3://b/p", "s3:b/p", "S3://b", "gs://b", "https://u:hush@h/"} {
		err := Check("--to", path, CopyLater)
		require.ErrorContains(t, err, "--to takes a local path", path)
		require.ErrorContains(t, err, CopyLater)
		require.NotContains(t, err.Error(), "hush")
	}
	require.ErrorContains(t, Check("--to", "file:///a", CopyLater), "without file://")
}

func TestAFolderWithTheNameOfAURL(t *testing.T) {
	t.Chdir(t.TempDir())
	require.NoError(t, os.MkdirAll("s3://b/p", 0o700))
	require.ErrorContains(t, Check("--to", "s3://b/p", CopyLater), "the local folder ./s3:")
	require.NoError(t, CheckUnlessInUse("--to", "s3://b/p", CopyLater))
	require.Error(t, CheckUnlessInUse("--to", "s3://b/other", CopyLater))
}

func TestOnlyADriveOfWindowsLosesTheSlashOfItsURL(t *testing.T) {
	require.Equal(t, "C:/dir", OfFileURL("windows", "/C:/dir"))
	require.Equal(t, `d:\dir`, OfFileURL("windows", `/d:\dir`))
	require.Equal(t, "C:/dir", OfFileURL("windows", "C:/dir"))
	require.Equal(t, "/dir/C:/a", OfFileURL("windows", "/dir/C:/a"))
	require.Equal(t, "/C:/dir", OfFileURL("linux", "/C:/dir"))
}
