package server

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"slices"
	"sync"

	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/api/listener"
	"github.com/cairn-kv/cairn/internal/archive"
	"github.com/cairn-kv/cairn/internal/config"
	"github.com/cairn-kv/cairn/internal/lifecycle"
	"github.com/cairn-kv/cairn/internal/peer"
	"github.com/cairn-kv/cairn/internal/peer/clustersecret"
	"github.com/cairn-kv/cairn/internal/peer/signature"
)

// This file gives package lifecycle the parts that it needs.

func (s *Server) newProcess(archived *archive.Archive) *lifecycle.Process {
	return &lifecycle.Process{
		Config:          &s.cfg,
		Log:             s.log,
		Others:          s.others,
		Bootstrap:       s.bootstrapOptions(),
		Archive:         archived,
		Metrics:         promhttp.HandlerFor(s.registry, promhttp.HandlerOpts{}),
		PeerRisks:       s.peerRisks,
		Certificates:    s.tls.certificates,
		OpenJoinerPorts: s.openJoinerPorts,
	}
}

// openJoinerPorts lets the ports for clients speak only HTTP/1: a gRPC client finds no server, and
// sends all its calls to the other members.
func (s *Server) openJoinerPorts(forClients, forPeers http.Handler) (func() error, error) {
	cfg := &s.cfg
	clients, err := listener.Listen(
		slices.Concat(cfg.ListenClientURLs, cfg.ListenClientHTTPURLs, cfg.ListenMetricsURLs),
		clientOptions(cfg, s.tls.clients, protocolHTTP1))
	if err != nil {
		return nil, err
	}
	var open closers
	var serving sync.WaitGroup
	open.push(serving.Wait)
	open.push(func() { listener.CloseAll(clients) })
	peers, err := listener.Listen(cfg.ListenPeerURLs, peerOptions(cfg, s.tls.peers, s.keys))
	if err != nil {
		return nil, open.fail(err)
	}
	s.files.LimitConnections(clients, nil, peers, s.log)
	peerServer := servePeers(peers, s.keys, cfg, s.log)
	noOpenPage := func(*http.Request) bool { return false }
	peerServer.setHandler(access.PeerPages(s.audit, s.keys.Guard(forPeers, noOpenPage)))
	open.pushErr(peerServer.stop)
	pages := listener.NewHTTPServer(forClients, s.log)
	open.pushErr(pages.Close)
	for _, l := range clients {
		serving.Go(func() { _ = l.ServeHTTP(pages) }) // it ends with its listener
	}
	return open.close, nil
}

// Recover runs lifecycle.RunRecover with the certificates and the secret of a member.
func Recover(
	ctx context.Context, cfg *config.Config, consent lifecycle.Consent, out io.Writer,
) error {
	if err := cfg.Validate(); err != nil {
		return err
	}
	quiet := slog.New(slog.DiscardHandler)
	files, err := openSource(cfg, &cfg.PeerTLS, nil, "peer", quiet)
	if err != nil {
		return fmt.Errorf("TLS for members: %w", err)
	}
	keys, err := clustersecret.Open(cfg.ClusterSecretFile, cfg.ClusterSecret, quiet)
	if err != nil {
		return err
	}
	defer keys.Close()
	member := peer.NewClient(files.Client, keys, lifecycle.PlanWithin).Via(cfg.Env().Dial)
	defer member.Close()
	if !keys.Unprotected() {
		return lifecycle.RunRecover(ctx, member, cfg, consent, out)
	}

	// The command signs for its member. With peer certificates, it may run on another machine, and
	// need no signature. So these two errors count only if the member refuses it.
	signer := signature.NewSigner()
	removeKey, keyErr := cfg.Dir().PutRecoverKey(signer.PublicKey())
	defer removeKey()
	survivor, askErr := member.Presence(ctx, cfg.InitialAdvertisePeerURLs[0].String())
	signer.SignAs(survivor.ID)
	err = lifecycle.RunRecover(ctx, member.SignedBy(signer), cfg, consent, out)
	if errors.Is(err, peer.ErrNoProof) {
		return errors.Join(err, keyErr, askErr)
	}
	return err
}
