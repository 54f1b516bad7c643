//go:build long

package virtual_test

import (
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/metadata"

	"github.com/cairn-kv/cairn/internal/config"
	"github.com/cairn-kv/cairn/internal/peer/clustersecret"
	"github.com/cairn-kv/cairn/test/certs"
	"github.com/cairn-kv/cairn/test/virtual"
	"github.com/cairn-kv/cairn/test/workload"
)

func TestATokenOfAFutureEntryIsRefusedAtOnce(t *testing.T) {
	tell(t, virtual.Features{Passwords: true}, func(t *testing.T, s *story) {
		ctx := metadata.AppendToOutgoingContext(s.ctx, "token", "aaaaaaaaaaaaaaaa.99999999")
		for _, m := range s.Members {
			began := time.Now()
			_, err := pb.NewKVClient(s.Conn(m.URL())).Range(ctx, &pb.RangeRequest{Key: []byte("k")})
			require.ErrorContains(t, err, "invalid auth token")
			require.Less(t, time.Since(began), 100*time.Millisecond)
		}
	})
}

// A client with a password logs in again whenever it resumes a watch.
func TestWatchesWithPasswordsOutlastALongIsolation(t *testing.T) {
	tell(t, virtual.Features{Passwords: true}, func(t *testing.T, s *story) {
		sick := s.Followers()[0]
		knowsAll := s.at(sick)
		moves, stays := s.follow(knowsAll, "k"), s.follow(s.at(sick), "k")
		time.Sleep(time.Second)
		knowsAll.SetEndpoints(s.URLs()...)

		sick.Isolate()
		time.Sleep(notice)
		writer := s.at(s.Members...)
		var events []string
		for i := range 30 {
			s.ok(writer.Put(s.within(time.Minute), fmt.Sprint("k", i), "v"))
			events = append(events, fmt.Sprint("PUT k", i, "=v"))
		}
		s.await("the watch moves", func() bool { return len(moves.events) >= len(events) })
		moves.told(events...)

		time.Sleep(80 * time.Second) // the login uses up all its attempts
		s.Repair()
		s.await("the watch resumes", func() bool { return len(stays.events) >= len(events) })
		stays.told(events...)
	})
}

func TestAnExchangeOfTheSecretFailsNoWrite(t *testing.T) {
	dir := t.TempDir()
	first, second := clustersecret.New().String(), clustersecret.New().String()
	write := func(m *virtual.Member, lines ...string) (file string) {
		file = filepath.Join(dir, m.Name)
		require.NoError(t, os.WriteFile(file+".next", []byte(strings.Join(lines, "\n")), 0o600))
		require.NoError(t, os.Rename(file+".next", file))
		return file
	}
	f := virtual.Features{Configure: func(m *virtual.Member, cfg *config.Config) {
		cfg.ClusterSecretFile = write(m, first, "none")
	}}

	tell(t, f, func(t *testing.T, s *story) {
		l := s.load(workload.Config{Think: 20 * time.Millisecond, OnlyNew: true}, s.Members...)
		for round, lines := range [][]string{{first}, {first, second}, {second}} {
			for _, m := range s.Members {
				write(m, lines...)
				s.await(m.Name+" reads the file", func() bool {
					return strings.Count(s.log(m).String(), "secrets have changed") > round
				})
			}
		}
		l.GoesOn(30, "m1", "m2", "m3")
		s.finish(l)
		require.Empty(t, l.Failed())
	})
}

func TestARenewalOfAllCertificatesFailsNoWrite(t *testing.T) {
	var caFile string
	files := map[string]config.TLSConfig{} // by host; clients and peers get the same certificate
	f := virtual.Features{TLS: true, Configure: func(_ *virtual.Member, cfg *config.Config) {
		caFile = cfg.PeerTLS.TrustedCAFile
		files[cfg.ListenPeerURLs[0].Hostname()] = cfg.PeerTLS
	}}

	tell(t, f, func(t *testing.T, s *story) {
		next := certs.NewCA(t, "next")
		oldPEM, err := os.ReadFile(caFile)
		require.NoError(t, err)
		nextPEM, err := os.ReadFile(next.File)
		require.NoError(t, err)
		trust := func(cas ...[]byte) {
			require.NoError(t, os.WriteFile(caFile+".next", slices.Concat(cas...), 0o600))
			require.NoError(t, os.Rename(caFile+".next", caFile))
		}
		l := s.load(workload.Config{OnlyNew: true}, s.Members...)
		web := s.HTTP()
		clientTLS := web.Transport.(*http.Transport).TLSClientConfig
		clientTLS.RootCAs = next.Pool().Clone()
		require.True(t, clientTLS.RootCAs.AppendCertsFromPEM(oldPEM))
		goOn := func() {
			for _, m := range s.Members { // the port for clients reads its files only for a new one
				r, err := web.Get(m.URL() + "/version")
				require.NoError(t, err)
				require.NoError(t, r.Body.Close())
			}
			l.GoesOn(30, "m1", "m2", "m3")
		}

		trust(oldPEM, nextPEM)
		goOn()
		for host, own := range files {
			next.Issue(t, "", []string{host}).Copy(t, own.CertFile, own.KeyFile)
			goOn()
		}
		trust(nextPEM)
		clientTLS.RootCAs = next.Pool() // fails if a member still shows its old certificate
		goOn()
		s.BreakLinks() // only a new connection needs the new files
		goOn()

		l.Finish(workload.Etcd(s.k))
		require.Empty(t, l.Failed())
	})
}

func TestSilentConnectionsWithTLSAreClosed(t *testing.T) {
	tell(t, virtual.Features{Voters: 1, TLS: true}, func(t *testing.T, s *story) {
		requireClosed := func(conn net.Conn, sent string) {
			require.NoError(t, conn.SetDeadline(time.Now().Add(45*time.Second)))
			s.ok(io.WriteString(conn, sent))
			_, err := io.Copy(io.Discard, conn)
			require.NotErrorIs(t, err, os.ErrDeadlineExceeded, "after %q", sent)
		}

		m := s.Members[0]
		const halfHello = "\x16\x03\x01\x02\x00\x01\x00"
		for _, sent := range []string{"", halfHello} {
			requireClosed(s.dial(m.URL()), sent)
			requireClosed(s.dial(m.PeerURL()), sent)
		}

		address, err := url.Parse(m.URL())
		require.NoError(t, err)
		cfg := s.ClientTLS()
		cfg.ServerName, cfg.NextProtos = address.Hostname(), []string{"h2"}
		for _, sent := range []string{"", "PRI * HTTP/2.0\r\n\r\nSM"} {
			requireClosed(tls.Client(s.dial(m.URL()), cfg), sent)
		}
	})
}
