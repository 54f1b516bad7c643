// Package s3 is the store of objects in a bucket. The server must know "If-None-Match: *".
package s3

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/encrypt"
	"github.com/minio/minio-go/v7/pkg/s3utils"

	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/base/tlsfiles"
	"github.com/cairn-kv/cairn/internal/storage/objects"
)

// Store implements objects.Store.
type Store struct {
	at        objects.Location
	host      string // of the endpoint, for messages
	clients   *clientChoice
	transport *http.Transport
	keys      *provider
	sse       encrypt.ServerSide // nil for the default of the bucket
}

// The permissions that each kind of request needs, for messages.
const (
	toCreate = "s3:PutObject, and kms:GenerateDataKey with a KMS key"
	toGet    = "s3:GetObject, and kms:Decrypt with a KMS key"
	toList   = "s3:ListBucket"
	toDelete = "s3:DeleteObject"
)

// conflictAttempts bounds the requests of a Create that gets "409 Conflict". Amazon sends that
// while another request for the name is under way.
const conflictAttempts = 5

// mayRejectKeys reports whether other keys could help. Each store has its own codes for keys that
// have ended, so the status decides. Only Amazon's errors for a token have the status 400.
func mayRejectKeys(answer minio.ErrorResponse) bool {
	return answer.StatusCode == http.StatusUnauthorized ||
		answer.StatusCode == http.StatusForbidden || strings.Contains(answer.Code, "Token")
}

// Open takes endpoint and region from the usual AWS_* variables. See chooseSource for the keys.
func Open(at objects.Location) (*Store, error) {
	if err := s3utils.CheckValidBucketName(at.Bucket); err != nil {
		return nil, fmt.Errorf("bucket %q: %w", at.Bucket, err)
	}
	endpoint, err := url.Parse(cmp.Or(env("ENDPOINT_URL_S3", "ENDPOINT_URL"),
		"https://s3.amazonaws.com"))
	if err != nil || endpoint.Scheme != "http" && endpoint.Scheme != "https" ||
		strings.Trim(endpoint.Path, "/") != "" {
		return nil, errors.New("AWS_ENDPOINT_URL must look like https://HOST or http://HOST:PORT")
	}
	secure := endpoint.Scheme == "https"
	transport, err := minio.DefaultTransport(secure)
	if err != nil {
		return nil, err
	}
	if secure {
		if transport.TLSClientConfig.RootCAs, err = followRoots(); err != nil {
			return nil, err
		}
		tlsfiles.Following(transport)
	}
	transport.MaxIdleConnsPerHost = 64
	transport.ResponseHeaderTimeout = objects.MaxSilence // objects.Timed has the shorter limits
	keys, err := newProvider(context.Background())
	if err != nil {
		return nil, err
	}
	creds := credentials.New(keys)
	clients, err := newClientChoice(endpoint.Host, at, minio.Options{Creds: creds, Secure: secure,
		Transport: listTransport{transport, creds}, Region: env("REGION", "DEFAULT_REGION"),
		MaxRetries: 3})
	if err != nil {
		return nil, err
	}
	sse, err := serverSideEncryption()
	if err != nil {
		return nil, err
	}
	return &Store{at, endpoint.Host, clients, transport, keys, sse}, nil
}

// env returns the first of some AWS_* variables that is set.
func env(names ...string) (value string) {
	for _, name := range names {
		value = cmp.Or(value, os.Getenv("AWS_"+name))
	}
	return value
}

// Close closes the connections that are not in use.
func (s *Store) Close() { s.transport.CloseIdleConnections() }

func (s *Store) key(name string) string { return path.Join(s.at.Path, name) }

// explain takes the permissions that the request needs.
func (s *Store) explain(err error, permissions string) error {
	answer := minio.ToErrorResponse(err)
	if mayRejectKeys(answer) {
		s.keys.rejected.Store(true) // keys without an expiration would stay until a restart
	}
	switch {
	case err == nil:
		return nil
	case answer.StatusCode == http.StatusPreconditionFailed:
		return objects.ErrExists
	case answer.StatusCode == http.StatusNotFound && answer.XMLName.Local == "":
		// The library makes up a code for it. A proxy without a route responds like this.
		err = errors.New("a response 404 has no error document of S3: check AWS_ENDPOINT_URL, " +
			"and any proxy before the store")
	case answer.Code == minio.NoSuchKey:
		err = objects.Refused(errors.New("the store looks for an object with the name of the " +
			"bucket: check that AWS_ENDPOINT_URL names the service, or the host of this bucket"))
	case strings.Contains(answer.Code, "PathStyle"):
		err = objects.Refused(fmt.Errorf("%w (put the host of the bucket into AWS_ENDPOINT_URL: "+
			"%s.%s)", err, s.at.Bucket, s.host))
	case answer.Code == minio.AccessDenied:
		err = objects.Refused(fmt.Errorf("%w (the request needs %s)", err, permissions))
	case answer.StatusCode == http.StatusNotImplemented:
		err = objects.Refused(fmt.Errorf("%w. A store without \"If-None-Match: *\" is not "+
			"supported: use another one, or a directory", err))
	case isFinal(answer):
		err = objects.Refused(err)
	}
	if own := env("REGION", "DEFAULT_REGION"); answer.Region != "" && answer.Region != own &&
		(own != "" || answer.StatusCode < http.StatusForbidden) {
		err = fmt.Errorf("%w (the bucket is in the region %q: set AWS_REGION to it)", err,
			answer.Region)
	}
	return fmt.Errorf("bucket %q at %s: %w", s.at.Bucket, s.host, err)
}

// isMissing reports whether the store itself has said that an object does not exist.
func isMissing(err error) bool {
	answer := minio.ToErrorResponse(err)
	return answer.Code == minio.NoSuchKey && answer.XMLName.Local != ""
}

// client returns the client whose addresses the store understands.
func (s *Store) client() (*minio.Client, error) {
	c, err := s.clients.choose()
	return c, s.explain(err, toList)
}

// isFinal reports whether a retry would get the same response.
func isFinal(r minio.ErrorResponse) bool {
	passes := func(word string) bool { return strings.Contains(r.Code, word) }
	return r.StatusCode >= http.StatusMovedPermanently && r.StatusCode <= http.StatusNotFound &&
		!slices.ContainsFunc([]string{"Timeout", "Throttl", "Expired", "LimitExceeded"}, passes)
}

// Create implements objects.Store.
func (s *Store) Create(ctx context.Context, name string, data []byte) error {
	client, err := s.client()
	if err != nil {
		return err
	}
	o := minio.PutObjectOptions{DisableMultipart: true, SendContentMd5: true,
		DisableContentSha256: true, ServerSideEncryption: s.sse}
	o.SetMatchETagExcept("*")
	for attempt := 1; ; attempt++ {
		_, err := client.PutObject(ctx, s.at.Bucket, s.key(name), bytes.NewReader(data),
			int64(len(data)), o)
		if minio.ToErrorResponse(err).StatusCode != http.StatusConflict ||
			attempt == conflictAttempts {
			return s.explain(err, toCreate)
		}
		pause := clock.Backoff(100*time.Millisecond, 10*time.Second, attempt-1)
		if err := clock.Sleep(ctx, pause); err != nil {
			return err
		}
	}
}

// Get implements objects.Store.
func (s *Store) Get(ctx context.Context, name string) ([]byte, error) {
	client, err := s.client()
	if err != nil {
		return nil, err
	}
	body, _, _, err := minio.Core{Client: client}.GetObject(ctx, s.at.Bucket, s.key(name),
		minio.GetObjectOptions{})
	if isMissing(err) {
		return nil, objects.ErrNotFound
	}
	if err != nil {
		return nil, s.explain(err, toGet)
	}
	data, err := io.ReadAll(objects.WithProgress(ctx, body))
	return data, s.explain(errors.Join(err, body.Close()), toGet)
}

// List implements objects.Store.
func (s *Store) List(ctx context.Context, folder, after string) (items []objects.Item, _ error) {
	client, err := s.client()
	if err != nil {
		return nil, err
	}
	prefix := strings.TrimPrefix(s.key(folder)+"/", "/")
	options := minio.ListObjectsOptions{Prefix: prefix}
	if after != "" && !s3utils.IsS3ExpressBucket(s.at.Bucket) { // those buckets have no order
		options.StartAfter = prefix + after
	}
	for o := range client.ListObjectsIter(withListing(ctx), s.at.Bucket, options) {
		if o.Err != nil {
			return nil, s.explain(o.Err, toList)
		}
		if name := strings.Trim(strings.TrimPrefix(o.Key, prefix), "/"); name != "" {
			items = append(items, objects.Item{Name: name, Size: o.Size})
		}
	}
	slices.SortFunc(items, func(a, b objects.Item) int { return cmp.Compare(a.Name, b.Name) })
	return slices.Compact(items), ctx.Err() // the library ends a canceled list without an error
}

// Delete implements objects.Store.
func (s *Store) Delete(ctx context.Context, name string) error {
	client, err := s.client()
	if err != nil {
		return err
	}
	err = client.RemoveObject(ctx, s.at.Bucket, s.key(name), minio.RemoveObjectOptions{})
	if isMissing(err) {
		return nil
	}
	return s.explain(err, toDelete)
}
