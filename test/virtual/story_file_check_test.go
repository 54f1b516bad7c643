//go:build long

package virtual_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/metadata"

	"github.com/cairn-kv/cairn/internal/wire"
	"github.com/cairn-kv/cairn/test/virtual"
)

// checkFiles does what "cairn endpoint hashkv" does.
func (s *story) checkFiles(m *virtual.Member, timeout time.Duration) error {
	ctx := metadata.AppendToOutgoingContext(s.within(timeout), wire.AwaitFilesKey, "true")
	conn := s.Conn(m.URL())
	defer func() { _ = conn.Close() }()
	_, err := pb.NewMaintenanceClient(conn).HashKV(ctx, &pb.HashKVRequest{})
	return err
}

// fileLab puts the disks of a cluster back before each harm to a file of its first member.
type fileLab struct {
	*story
	images []virtual.Image
	quorum bool
}

func (l *fileLab) reset() {
	for i, m := range l.Members {
		m.UseImage(l.images[i])
	}
	l.start(l.Members...)
	k := l.at(l.nth(0))
	l.ok(k.Put(l.ctx, "unflushed", "value"))
	require.NoError(l.t, k.Close())
	if !l.quorum {
		for _, m := range l.Members[1:] {
			m.Crash()
		}
	}
}

// try reports whether the check has passed.
func (l *fileLab) try(file string, harm virtual.Harm) bool {
	m, what := l.nth(0), fmt.Sprintf("%s is %s", file, harm)
	m.HarmFile(file, harm)
	if l.checkFiles(m, time.Minute) != nil {
		_, report := m.Get("/cairn/report")
		require.Regexp(l.t, `"(damaged|logDamaged)": ?true`, report, what)
		return false
	}
	require.NoError(l.t, m.Stop(), what)
	m.Start()
	if !l.quorum {
		l.start(l.Members[1:]...)
	}
	require.NoError(l.t, m.Await(), what)
	k := l.at(m)
	for _, key := range []string{"flushed", "unflushed"} {
		require.Len(l.t, l.get(k, key).Kvs, 1, what)
	}
	require.NoError(l.t, k.Close())
	return true
}

func TestIfTheCheckOfFilesPassesAStopAndAStartSucceed(t *testing.T) {
	some := []virtual.Harm{virtual.Deleted, virtual.SpoiltInData} // three members take longer
	for name, c := range map[string]struct {
		voters int
		quorum bool
		harms  []virtual.Harm
	}{
		"alone":            {1, true, virtual.Harms},
		"with a quorum":    {3, true, some},
		"without a quorum": {3, false, some},
	} {
		t.Run(name, func(t *testing.T) {
			f := virtual.Features{Voters: c.voters, LocalHistory: true, Archive: c.voters == 1}
			tell(t, f, func(t *testing.T, s *story) {
				s.ctx = t.Context()
				s.put("flushed", "value")
				time.Sleep(70 * time.Second)
				lab := &fileLab{story: s, quorum: c.quorum}
				for _, m := range s.Members {
					require.NoError(t, m.Stop())
					lab.images = append(lab.images, m.Image())
				}
				lab.harmEachFile(c.harms)
			})
		})
	}
}

func (l *fileLab) harmEachFile(harms []virtual.Harm) {
	passed := map[string]bool{}
	for _, harm := range harms {
		for i, more := 0, true; more; i++ {
			l.reset()
			files := l.nth(0).Files()
			more = i+1 < len(files)
			file := files[min(i, len(files)-1)]
			if passes := l.try(file, harm); harm == virtual.Deleted {
				passed[file] = passes
			}
		}
	}
	// A check that always fails would have the property, too.
	require.Greater(l.t, len(passed), 10)
	for file, passes := range passed {
		switch {
		case strings.HasSuffix(file, ".wal"), strings.HasSuffix(file, ".sst"):
			require.False(l.t, passes, file)
		case strings.Contains(file, "marker."), !strings.HasPrefix(file, "member/db"):
			require.True(l.t, passes, file)
		}
	}
}

func TestTheCheckOfFilesFailsUntilADamagedLogIsReplaced(t *testing.T) {
	tell(t, virtual.Features{}, func(t *testing.T, s *story) {
		m, others := s.nth(0), s.Members[1:]
		s.put("key", "value")
		for _, o := range others {
			o.Crash()
		}
		m.DamageFile("wal/*.wal")
		for range 3 {
			require.ErrorContains(t, s.checkFiles(m, time.Minute), "do not stop it")
			time.Sleep(30 * time.Second)
		}
		s.start(others...)
		s.await("the check passes", func() bool { return s.checkFiles(m, time.Minute) == nil })
		require.NoError(t, m.Stop())
		s.start(m)
	})
}
