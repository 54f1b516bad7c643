package cairn

import (
	"context"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/base/ports"
	"github.com/cairn-kv/cairn/test/testtime"
)

func TestParseArgsBackupAndVerify(t *testing.T) {
	run := func(data, wal, force string, use func(*client.Client)) {
		ctx, cancel := context.WithTimeout(t.Context(), testtime.Patience)
		defer cancel()
		url, peer := "http://"+ports.Free(t), "http://"+ports.Free(t)
		cfg, err := ParseArgs([]string{"--data-dir", data, "--force-new-cluster=" + force,
			"--listen-client-urls", url, "--advertise-client-urls", url,
			"--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer},
			[]string{"ETCD_WAL_DIR=" + wal}, nil)
		require.NoError(t, err)
		cfg.Logger = slog.New(slog.DiscardHandler)
		s, err := Start(ctx, cfg)
		require.NoError(t, err)
		defer func() { require.NoError(t, s.Stop()) }()
		c, err := client.New(client.Config{Endpoints: []string{url}})
		require.NoError(t, err)
		defer func() { _ = c.Close() }()
		use(c)
	}
	dir := func() string { return filepath.Join(t.TempDir(), "dir") }
	b := BackupConfig{DataDir: dir(), WALDir: dir(), To: dir(), ToWAL: dir()}
	run(b.DataDir, b.WALDir, "false", func(c *client.Client) {
		_, err := c.Put(t.Context(), "k", "v")
		require.NoError(t, err)
		require.NoError(t, Backup(b))
	})
	run(b.To, b.ToWAL, "true", func(c *client.Client) {
		resp, err := c.Get(t.Context(), "k")
		require.NoError(t, err)
		require.Len(t, resp.Kvs, 1)
	})
	require.NoError(t, Verify(io.Discard, b.To, b.ToWAL))
	require.NoError(t, os.RemoveAll(b.ToWAL))
	require.ErrorIs(t, Verify(io.Discard, b.To, b.ToWAL), ErrUnsound)
}

func TestErrorsAndWarningsOfParseArgs(t *testing.T) {
	var out strings.Builder
	parse := func(arg string) error {
		_, err := ParseArgs([]string{arg}, []string{"ETCD_NMAE=a"}, &out)
		return err
	}
	require.NoError(t, parse("--name=a"))
	require.Contains(t, out.String(), "ETCD_NMAE")
	require.ErrorIs(t, parse("--help"), ErrHelp)
	require.Contains(t, out.String(), "--data-dir")
	require.ErrorIs(t, parse("--version"), ErrVersion)
	require.ErrorAs(t, parse("--no-such-flag"), new(*UsageError))
}
