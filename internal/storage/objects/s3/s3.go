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
	"github.com/minio/minio-go/v7/pkg/s3utils"

	"github.com/cairn-kv/cairn/internal/storage/objects"
)

// Store implements objects.Store.
type Store struct {
	at        objects.Location
	client    *minio.Client
	transport *http.Transport
}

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
		if transport.TLSClientConfig.RootCAs, err = roots(); err != nil {
			return nil, err
		}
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
	return &Store{at, client, transport}, nil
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
	switch answer := minio.ToErrorResponse(err); {
	case err == nil:
		return nil
	case answer.StatusCode == http.StatusPreconditionFailed:
		return objects.ErrExists
	case answer.Code == minio.NoSuchKey:
		return objects.ErrNotFound
	}
	return fmt.Errorf("bucket %q at %s: %w", s.at.Bucket, s.client.EndpointURL().Host, err)
}

// Create implements objects.Store.
func (s *Store) Create(ctx context.Context, name string, data []byte) error {
	o := minio.PutObjectOptions{DisableMultipart: true, SendContentMd5: true,
		DisableContentSha256: true}
	o.SetMatchETagExcept("*")
	_, err := s.client.PutObject(ctx, s.at.Bucket, s.key(name), bytes.NewReader(data),
		int64(len(data)), o)
	return s.explain(err)
}

// Get implements objects.Store.
func (s *Store) Get(ctx context.Context, name string) ([]byte, error) {
	body, _, _, err := minio.Core{Client: s.client}.GetObject(ctx, s.at.Bucket, s.key(name),
		minio.GetObjectOptions{})
	if err != nil {
		return nil, s.explain(err)
	}
	data, err := io.ReadAll(body)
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
