package s3

import (
	"cmp"
	"fmt"
	"path"
	"strings"
	"sync/atomic"

	"github.com/minio/minio-go/v7"

	"github.com/cairn-kv/cairn/internal/storage/objects"
)

// clientChoice decides whether requests name the bucket in the path or in the host. An endpoint
// that begins with the name of the bucket can mean either: "backup.example.com" may be the virtual
// host of the bucket "backup", or a whole service that has this bucket. Only the store can tell.
type clientChoice struct {
	at     objects.Location
	byPath *minio.Client
	byHost *minio.Client // nil if the endpoint cannot be the host of the bucket
	chosen atomic.Pointer[minio.Client]
}

func newClientChoice(host string, at objects.Location, o minio.Options) (*clientChoice, error) {
	byPath, err := minio.New(host, &o)
	if err != nil {
		return nil, fmt.Errorf("AWS_ENDPOINT_URL: %w", err)
	}
	if err := chooseAmazonHost(byPath, at.Bucket); err != nil {
		return nil, err
	}
	c := &clientChoice{at: at, byPath: byPath}
	if service, isPrefix := strings.CutPrefix(host, at.Bucket+"."); isPrefix {
		o.BucketLookup = minio.BucketLookupDNS
		c.byHost, _ = minio.New(service, &o) // it fails if the rest is no name of a host
	}
	if c.byHost == nil {
		c.chosen.Store(byPath)
		return c, nil
	}
	return c, chooseAmazonHost(c.byHost, at.Bucket)
}

// choose keeps the first form of address with which a listing works. It never decides on an error,
// because a wrong form would put objects under other names.
func (c *clientChoice) choose() (*minio.Client, error) {
	if chosen := c.chosen.Load(); chosen != nil {
		return chosen, nil
	}
	// A whole service responds with the list of its buckets, which the library takes for no
	// objects.
	listed, hostErr := c.listProbe(c.byHost)
	if hostErr == nil && listed.Name == c.at.Bucket {
		c.chosen.Store(c.byHost)
		return c.byHost, nil
	}
	_, pathErr := c.listProbe(c.byPath)
	if pathErr == nil {
		c.chosen.Store(c.byPath)
		return c.byPath, nil
	}
	if isMissing(pathErr) { // the host is that of a bucket, so its own error is the reason
		return nil, cmp.Or(hostErr, pathErr)
	}
	return nil, pathErr
}

func (c *clientChoice) listProbe(client *minio.Client) (minio.ListBucketV2Result, error) {
	return minio.Core{Client: client}.ListObjectsV2(c.at.Bucket,
		path.Join(c.at.Path, objects.ProbeName), "", "", "/", 1)
}
