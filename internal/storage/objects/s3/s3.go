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
	client    *minio.Client
	transport *http.Transport
	sse       encrypt.ServerSide // nil for the default of the bucket
}

// conflictAttempts bounds the requests of a Create that gets "409 Conflict". Amazon sends that
// while another request for the name is under way.
const conflictAttempts = 5

// Open takes endpoint, region and credentials from the usual AWS_* variables.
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
	transport.MaxIdleConnsPerHost, transport.ResponseHeaderTimeout = 64, 15*time.Second
	creds, err := findCredentials(transport)
	if err != nil {
		return nil, err
	}
	client, err := minio.New(endpoint.Host, &minio.Options{Creds: creds, Secure: secure,
		Transport: transport, Region: env("REGION", "DEFAULT_REGION"), MaxRetries: 3})
	if err != nil {
		return nil, fmt.Errorf("AWS_ENDPOINT_URL: %w", err)
	}
	if err := chooseAmazonHost(client, at.Bucket); err != nil {
		return nil, err
	}
	sse, err := serverSideEncryption()
	if err != nil {
		return nil, err
	}
	return &Store{at, client, transport, sse}, nil
}

// env returns the first of some AWS_* variables that is set.
func env(names ...string) (value string) {
	for _, name := range names {
		value = cmp.Or(value, os.Getenv("AWS_"+name))
	}
	return value
}

// findCredentials does not use the chain of the library, which hides errors and goes on without
// credentials.
func findCredentials(transport http.RoundTripper) (*credentials.Credentials, error) {
	for _, c := range []*credentials.Credentials{credentials.NewEnvAWS(),
		credentials.NewFileAWSCredentials("", "")} {
		if v, err := c.GetWithContext(nil); err == nil && v.AccessKeyID != "" {
			return c, nil
		}
	}
	if profile := env("PROFILE"); profile != "" { // the role of the machine is somebody else
		return nil, fmt.Errorf("AWS_PROFILE: the credentials file has no keys for %q, and cairn "+
			"does not read ~/.aws/config: set the variables that \"aws configure "+
			"export-credentials --format env\" prints", profile)
	}
	role := &credentials.IAM{Client: &http.Client{Transport: transport, Timeout: 5 * time.Second}}
	if env("WEB_IDENTITY_TOKEN_FILE", "CONTAINER_CREDENTIALS_RELATIVE_URI",
		"CONTAINER_CREDENTIALS_FULL_URI") == "" {
		if strings.EqualFold(env("EC2_METADATA_DISABLED"), "true") {
			return nil, errors.New("there are no credentials for S3: set AWS_ACCESS_KEY_ID and " +
				"AWS_SECRET_ACCESS_KEY")
		}
		role.Endpoint = env("EC2_METADATA_SERVICE_ENDPOINT")
	}
	return credentials.New(explainedRole{role}), nil
}

// explainedRole tells a user who has forgotten the keys why cairn asks for a role.
type explainedRole struct{ *credentials.IAM }

func (r explainedRole) RetrieveWithCredContext(
	c *credentials.CredContext,
) (credentials.Value, error) {
	v, err := r.IAM.RetrieveWithCredContext(c)
	if err != nil {
		err = fmt.Errorf("AWS_ACCESS_KEY_ID is not set, and no role gives credentials: %w", err)
	}
	return v, err
}

// Close closes the connections that are not in use.
func (s *Store) Close() { s.transport.CloseIdleConnections() }

func (s *Store) key(name string) string { return path.Join(s.at.Path, name) }

func (s *Store) explain(err error) error {
	answer := minio.ToErrorResponse(err)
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
		return objects.ErrNotFound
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
	return fmt.Errorf("bucket %q at %s: %w", s.at.Bucket, s.client.EndpointURL().Host, err)
}

// isFinal reports whether a retry would get the same response.
func isFinal(r minio.ErrorResponse) bool {
	passes := func(word string) bool { return strings.Contains(r.Code, word) }
	return r.StatusCode >= http.StatusMovedPermanently && r.StatusCode <= http.StatusNotFound &&
		!slices.ContainsFunc([]string{"Timeout", "Throttl", "Expired", "LimitExceeded"}, passes)
}

// Create implements objects.Store.
func (s *Store) Create(ctx context.Context, name string, data []byte) error {
	o := minio.PutObjectOptions{DisableMultipart: true, SendContentMd5: true,
		DisableContentSha256: true, ServerSideEncryption: s.sse}
	o.SetMatchETagExcept("*")
	for attempt := 1; ; attempt++ {
		_, err := s.client.PutObject(ctx, s.at.Bucket, s.key(name), bytes.NewReader(data),
			int64(len(data)), o)
		if minio.ToErrorResponse(err).StatusCode != http.StatusConflict ||
			attempt == conflictAttempts {
			return s.explain(err)
		}
		if err := clock.Sleep(ctx, 50*time.Millisecond<<attempt); err != nil {
			return err
		}
	}
}

// Get implements objects.Store.
func (s *Store) Get(ctx context.Context, name string) ([]byte, error) {
	body, _, _, err := minio.Core{Client: s.client}.GetObject(ctx, s.at.Bucket, s.key(name),
		minio.GetObjectOptions{})
	if err != nil {
		return nil, s.explain(err)
	}
	data, err := io.ReadAll(objects.WithProgress(ctx, body))
	return data, s.explain(errors.Join(err, body.Close()))
}

// List implements objects.Store.
func (s *Store) List(ctx context.Context, folder string) (items []objects.Item, _ error) {
	prefix := strings.TrimPrefix(s.key(folder)+"/", "/")
	for o := range s.client.ListObjectsIter(ctx, s.at.Bucket,
		minio.ListObjectsOptions{Prefix: prefix}) {
		if o.Err != nil {
			return nil, s.explain(o.Err)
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
	return s.explain(s.client.RemoveObject(ctx, s.at.Bucket, s.key(name),
		minio.RemoveObjectOptions{}))
}
