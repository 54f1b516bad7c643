package service

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/registry"
	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/programs/loss"
	"github.com/cairn-kv/cairn/internal/programs/rollout"
	"github.com/cairn-kv/cairn/internal/programs/source"
	"github.com/cairn-kv/cairn/internal/wire/retry"
)

// This file has the first contact with the cluster, which may come long after the first start.

const (
	// The pause after a failure grows between these. Only a person can end a refusal.
	firstPause      = 250 * time.Millisecond
	maxOutagePause  = time.Second
	maxRefusalPause = 10 * time.Second
)

// contact is the result of an attempt to reach the cluster.
type contact struct {
	client  *client.Client
	entry   *registry.Entry
	reading source.Reading
	err     error
}

// open makes the instance, with or without the cluster.
func (d *driver) open(ctx context.Context) error {
	if d.Follows {
		d.copy.load()
		d.origin = d.copy.Origin()
	}
	startsAlone := len(d.Source.Prefixes) == 0 || d.copy.Settings != nil
	contacts, unreachable := make(chan contact), make(chan error, 1)
	origin := d.origin
	d.workers.Go(func() { d.contactUntilReached(origin, contacts, unreachable) })

	first := d.awaitFirstContact(ctx, startsAlone, contacts, unreachable)
	first.err = d.withRejection(ctx, first.err)
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case first.err == nil:
		d.noteReading(first.reading)
	case d.Refusal != nil:
		return d.Refusal
	case !startsAlone || !retry.IsTransient(first.err):
		d.copy.removeIfRefused(first.err)
		return d.withoutCopy(first.err)
	case d.Follows:
		d.say("the cluster does not answer (%v), so the program starts with %s", first.err,
			d.copy.describe())
	default:
		d.say("the cluster does not answer (%v), so the instance will be registered later", first.err)
	}

	d.instance = rollout.New(d.instanceConfig(first))
	if first.err == nil {
		d.reached(first)
	} else {
		d.workers.Go(func() { d.awaitLaterContact(contacts) })
	}
	d.copy.touch()
	d.step(rollout.Tick{})
	return nil
}

// withRejection tells an outage from members that refuse the certificate. gRPC reports both alike.
func (d *driver) withRejection(ctx context.Context, err error) error {
	if !retry.IsTransient(err) || d.Rejection == nil {
		return err
	}
	return cmp.Or(d.Rejection(ctx), err)
}

func (d *driver) withoutCopy(err error) error {
	if d.Follows && retry.IsTransient(err) && d.copy.file.Path != "" {
		return fmt.Errorf("%s has no local copy for these endpoints, this user and these prefixes, "+
			"and the cluster does not answer: %w", filepath.Dir(d.copy.file.Path), err)
	}
	return err
}

func (d *driver) instanceConfig(first contact) rollout.Config {
	machine, _ := os.Hostname() // it is only for people
	cfg := rollout.Config{Service: d.Listing != nil, External: d.Program == nil, Follows: d.Follows,
		Offline: first.err != nil, Copy: d.copy.Copy.Copy, Machine: machine,
		Process: rand.Text()[:10]}
	switch {
	case d.Refusal != nil:
		cfg.Newest = d.Source.Unread(0, d.Refusal)
	case first.err == nil:
		cfg.Newest = first.reading.Settings
	}
	if d.Listing != nil {
		cfg.ShutdownDelay = d.Listing.ShutdownDelay
	}
	return cfg
}

// awaitFirstContact gives up early for a program that can start without the cluster.
func (d *driver) awaitFirstContact(
	ctx context.Context, startsAlone bool, contacts <-chan contact, unreachable <-chan error,
) contact {
	timeout := time.After(d.ConnectTimeout)
	if !startsAlone {
		timeout, unreachable = nil, nil
	}
	select {
	case first := <-contacts:
		return first
	case err := <-unreachable:
		return contact{err: err}
	case <-timeout:
		return contact{err: outage(fmt.Sprintf("no response within %v", d.ConnectTimeout))}
	case <-ctx.Done():
		return contact{err: ctx.Err()}
	}
}

func (d *driver) awaitLaterContact(contacts <-chan contact) {
	told := ""
	for {
		var next contact
		select {
		case next = <-contacts:
		case <-d.ctx.Done():
			return
		}
		switch next.err = d.withRejection(d.ctx, next.err); {
		case next.err == nil:
			d.post(func() {
				d.say("the cluster answers again")
				d.reached(next)
			})
			return
		case !retry.IsTransient(next.err) && next.err.Error() != told:
			told = next.err.Error()
			d.post(func() {
				d.say("the program keeps running, but the cluster refuses: %v", next.err)
				d.copy.removeIfRefused(next.err)
			})
		}
	}
}

// contactUntilReached sends the result of each attempt.
func (d *driver) contactUntilReached(
	origin loss.Origin, contacts chan<- contact, unreachable chan<- error,
) {
	var next contact
	for failures := 0; d.ctx.Err() == nil; failures++ {
		next.err = nil
		if next.client == nil {
			next.client, next.err = d.connect(unreachable)
		}
		if next.err == nil {
			next.err = d.ask(&next, origin)
		}
		select {
		case contacts <- next:
		case <-d.ctx.Done():
		}
		if next.err == nil {
			return
		}
		pause(d.ctx, next.err, failures)
	}
}

func pause(ctx context.Context, after error, failures int) {
	longest := maxRefusalPause
	if retry.IsTransient(after) {
		longest = maxOutagePause
	}
	_ = clock.Sleep(ctx, clock.Backoff(firstPause, longest, failures)) // the caller sees the end
}

// connect reports at once if no endpoint accepts a connection. A call would wait for its timeout.
func (d *driver) connect(unreachable chan<- error) (*client.Client, error) {
	c, err := d.Connect(d.ctx)
	if err != nil {
		return nil, err
	}
	d.workers.Go(func() {
		conn := c.ActiveConnection()
		state := conn.GetState()
		for state != connectivity.Ready && state != connectivity.TransientFailure &&
			conn.WaitForStateChange(d.ctx, state) {
			state = conn.GetState()
		}
		if state == connectivity.TransientFailure {
			unreachable <- outage(cmp.Or(c.TransportError(), "no endpoint accepts a connection"))
		}
		<-d.ctx.Done()
		_ = c.Close() // nothing is left to do with it
	})
	return c, nil
}

// outage is a transient error with a plain text.
type outage string

func (o outage) Error() string { return string(o) }

func (o outage) GRPCStatus() *status.Status { return status.New(codes.Unavailable, string(o)) }

// ask does all that the cluster may refuse.
func (d *driver) ask(next *contact, origin loss.Origin) (err error) {
	switch {
	case len(d.Source.Prefixes) == 0:
	case d.Follows:
		next.reading, err = d.Source.ReadAfter(d.ctx, next.client, origin)
	default:
		next.reading, err = d.ReadOnce(d.ctx, next.client)
	}
	if err != nil {
		return err
	}
	if l := d.Listing; l != nil {
		ctx, cancel := context.WithTimeout(d.ctx, d.CallTimeout)
		defer cancel()
		s := registry.Service{Client: next.client, Name: l.Name, TTL: l.TTL}
		next.entry, err = s.EntryWithMetadata(ctx, l.Layout, l.Addr, l.Meta...)
	}
	if errors.Is(err, rpctypes.ErrUserEmpty) {
		return fmt.Errorf("%w: give --user", err)
	} else if errors.Is(err, rpctypes.ErrPermissionDenied) {
		return listingError{err}
	}
	return err
}

// listingError is a refusal that says nothing about the user's right to the settings.
type listingError struct{ error }

func (e listingError) Unwrap() error { return e.error }

// reached begins all work that needs the cluster.
func (d *driver) reached(c contact) {
	d.client, d.entry = c.client, c.entry
	if d.entry != nil {
		d.address.Store(new(d.entry.Addr()))
		d.records = newRecords(d)
		d.announce()
	}
	d.beginSession()
}
