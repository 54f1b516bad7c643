package main

import (
	"context"
	"errors"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/bench/apiserver"
	"github.com/cairn-kv/cairn/compat/process"
	"github.com/cairn-kv/cairn/internal/base/ports"
	child "github.com/cairn-kv/cairn/test/process"
)

// route is how the API server reaches the three members.
type route string

const (
	allMembers route = "all members"
	aFollower  route = "a follower"
	theProxy   route = "the proxy"
)

// side has the programs of one side of the comparison.
type side struct {
	store process.Program
	proxy string
}

// plane is an API server with its store.
type plane struct {
	running []*child.Server // in the order of their starts
	api     *apiserver.Server
}

func (p *plane) end() {
	for _, s := range p.running {
		_ = s.Cmd.Process.Kill() // it may have ended
		<-s.Ended
	}
}

func (p *plane) exec(s *child.Server, command ...string) error {
	err := s.Exec(command...)
	if err == nil {
		p.running = append(p.running, s)
	}
	return err
}

func (p *plane) start(ctx context.Context, dir string, of side, r route) error {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	all, follower, err := p.startMembers(ctx, dir, of.store)
	if err != nil {
		return err
	}
	switch r {
	case aFollower:
		all = follower
	case theProxy:
		addr, err := ports.Addr()
		if err != nil {
			return err
		}
		if err := p.exec(new(child.Server), of.proxy, "grpc-proxy", "start", "--endpoints", all,
			"--listen-addr", addr, "--advertise-client-url", addr); err != nil {
			return err
		}
		all = "http://" + addr
	}
	return p.startAPI(ctx, dir, all)
}

// startMembers returns the URLs of all members, and that of a follower.
func (p *plane) startMembers(ctx context.Context, dir string, store process.Program) (
	all, follower string, err error) {
	members, err := process.NewCluster(store, dir, 3)
	if err != nil {
		return "", "", err
	}
	for _, m := range members {
		if err := m.Spawn(); err != nil {
			return "", "", err
		}
		p.running = append(p.running, &m.Server)
	}
	var urls []string
	for _, m := range members {
		if err := m.WaitReady(ctx); err != nil {
			return "", "", err
		}
		conn, err := m.Dial()
		if err != nil {
			return "", "", err
		}
		st, err := pb.NewMaintenanceClient(conn).Status(ctx, &pb.StatusRequest{})
		if err = errors.Join(err, conn.Close()); err != nil {
			return "", "", err
		}
		if urls = append(urls, "http://"+m.Addr); st.Leader != st.Header.MemberId {
			follower = "http://" + m.Addr
		}
	}
	return strings.Join(urls, ","), follower, nil
}

func (p *plane) startAPI(ctx context.Context, dir, stores string) (err error) {
	p.api, err = apiserver.New(dir, stores)
	if err != nil {
		return err
	}
	if err := p.api.Start(ctx); err != nil {
		return err
	}
	p.running = append(p.running, &p.api.Server)
	return p.api.CreateLeases(ctx)
}
