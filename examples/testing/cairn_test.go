package testing

import (
	"testing"
	"time"

	"github.com/cairn-kv/cairn/cairntest"
	"github.com/cairn-kv/cairn/client/lock"
)

// docs:begin first

func TestGreeting(t *testing.T) {
	c := cairntest.New(t).Client()
	if _, err := c.Put(t.Context(), "greeting", "hello"); err != nil {
		t.Fatal(err)
	}
	value, err := c.GetValue(t.Context(), "greeting")
	if err != nil || value != "hello" {
		t.Fatal(value, err)
	}
}

// docs:end

// docs:begin clock

func TestAnotherProcessGetsTheLockOfADeadOne(t *testing.T) {
	server := cairntest.New(t)
	dead, alive := server.Client(), server.Client()
	job := lock.Lock{Client: dead, Name: "job", TTL: time.Minute}
	if _, err := job.Acquire(t.Context()); err != nil {
		t.Fatal(err)
	}
	dead.Close() // the lock stays, as after a crash
	server.Advance(time.Minute)
	job.Client = alive
	if _, err := job.TryAcquire(t.Context()); err != nil {
		t.Fatal(err)
	}
}

// docs:end

// docs:begin cluster

func TestWritesGoOnWithoutTheLeader(t *testing.T) {
	cluster := cairntest.NewCluster(t, 3)
	c := cluster.Client()
	cluster.Leader().Stop()
	if _, err := c.Put(t.Context(), "greeting", "hello"); err != nil {
		t.Fatal(err)
	}
}

// docs:end

func TestDataStaysAfterARestart(t *testing.T) {
	server := cairntest.New(t)
	c := server.Client()
	if _, err := c.Put(t.Context(), "greeting", "hello"); err != nil {
		t.Fatal(err)
	}
	server.Stop() // calls wait now
	server.Start()
	if _, err := c.GetValue(t.Context(), "greeting"); err != nil {
		t.Fatal(err)
	}
}
