package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"time"

	"github.com/cairn-kv/cairn/bench/disklab"
	"github.com/cairn-kv/cairn/bench/report"
)

// syncLoad is a load of large values on disks whose only limit is the time of a sync. A server that
// takes this latency for overload throttles a load that the disks can carry.
type syncLoad struct {
	syncMillis int
	slowsDown  bool // the load begins with syncs of fastSyncMillis
	writers    int
	rate       int // in the place of writers
	kilobytes  int // of a value
	asJSON     bool
	mixed      bool // as many small puts go beside the large ones, all to one follower
}

const (
	fastSyncMillis = 2
	syncKeys       = 1000
)

func syncModel(millis int) disklab.Model {
	return disklab.Model{Sync: time.Duration(millis) * time.Millisecond}
}

func (l syncLoad) name() string {
	disk, load := fmt.Sprint(l.syncMillis), fmt.Sprint(l.rate, " puts/s")
	if l.slowsDown {
		disk = fmt.Sprint(fastSyncMillis, ", then ", disk)
	}
	if l.writers > 0 {
		load = fmt.Sprint(l.writers, " writers")
	}
	name := fmt.Sprintf("syncs of %s ms: %s of %d KB", disk, load, l.kilobytes)
	if l.asJSON {
		name += ", as JSON"
	}
	if l.mixed {
		name += " beside small ones"
	}
	return name
}

// scene has a new cluster, because a member remembers the times that it has measured.
func (l syncLoad) scene() scene {
	model := syncModel(l.syncMillis)
	if l.slowsDown {
		model = syncModel(fastSyncMillis)
	}
	return scene{
		clusterConfig: clusterConfig{fileSystem: disklab.SlowSyncs, firstModel: model},
		rows: []row{{name: l.name(), model: model, length: *loadLength, measure: l.measure,
			inTurn: l.writers > 0, targets: targets{throughput(0.95), noFailure}}},
	}
}

func (l syncLoad) measure(c *cluster, ctx context.Context) (report.Sample, error) {
	for range 6 { // each member sees what a write takes in an idle cluster
		if err := randomPut(c.client, syncKeys, 1)(ctx); err != nil {
			return nil, err
		}
	}
	if l.mixed {
		_, follower, err := c.roles(ctx)
		if err != nil {
			return nil, err
		}
		c.client.SetEndpoints(follower)
	}
	put := randomPut(c.client, syncKeys, l.kilobytes*1000)
	if l.asJSON {
		put = jsonPut(c.urls(), l.kilobytes*1000)
	}
	streams := []stream{{call: put, rate: l.rate, callers: l.writers}}
	if l.mixed {
		streams = append(streams, stream{call: randomPut(c.client, syncKeys, 1), rate: l.rate})
	}
	slowed := make(chan error, 1)
	time.AfterFunc(*loadLength/5, func() { slowed <- c.setModel(syncModel(l.syncMillis)) })
	sample, err := c.runLoadFor(ctx, *loadLength, streams...)
	return sample, errors.Join(err, <-slowed)
}

// jsonPut returns a put through the HTTP gateway of any member.
func jsonPut(urls []string, size int) func(context.Context) error {
	client := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 100}}
	return func(ctx context.Context) error {
		body, err := json.Marshal(map[string][]byte{"key": []byte(key(rand.IntN(syncKeys))),
			"value": newValue(size)})
		if err != nil {
			return err
		}
		url := urls[rand.IntN(len(urls))] + "/v3/kv/put"
		q, err := http.NewRequestWithContext(ctx, http.MethodPost, url, bytes.NewReader(body))
		if err != nil {
			return err
		}
		r, err := client.Do(q)
		if err != nil {
			return err
		}
		text, err := io.ReadAll(r.Body)
		if r.StatusCode != http.StatusOK {
			err = fmt.Errorf("%s: %s", r.Status, text)
		}
		return errors.Join(err, r.Body.Close())
	}
}
