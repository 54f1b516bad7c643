package s3

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/storage/objects"
	"github.com/cairn-kv/cairn/test/fakes3"
)

type responder func(*http.Request) *http.Response

func (f responder) RoundTrip(r *http.Request) (*http.Response, error) { return f(r), nil }

func response(status int, body string) *http.Response {
	if status != http.StatusOK {
		body = "<Error><Code>" + body + "</Code><Message>" + body + "</Message></Error>"
	}
	return &http.Response{StatusCode: status, Body: io.NopCloser(strings.NewReader(body)),
		Header: http.Header{"Last-Modified": {"Mon, 02 Jan 2006 15:04:05 GMT"}}}
}

// setVariables gives the test static credentials, no metadata service, and some NAME=value.
func setVariables(t *testing.T, variables string) {
	fakes3.Start(t, 0)
	for pair := range strings.FieldsSeq(variables) {
		name, value, _ := strings.Cut(pair, "=")
		t.Setenv(name, value)
	}
}

// offline returns a store whose requests go to a function. It cannot open a connection.
func offline(t *testing.T, variables string, respond responder) *Store {
	setVariables(t, variables)
	s, err := Open(objects.Location{Bucket: "bucket"})
	require.NoError(t, err)
	s.transport.DialContext = func(context.Context, string, string) (net.Conn, error) {
		return nil, errors.New("this test has no network")
	}
	s.transport.RegisterProtocol("http", respond)
	s.transport.RegisterProtocol("https", respond)
	return s
}

func TestHostsOfAmazon(t *testing.T) {
	const endpoint, dual = "AWS_ENDPOINT_URL=https://", "AWS_USE_DUALSTACK_ENDPOINT=true "
	for _, c := range [][2]string{
		{"", "s3.eu-west-1"},
		{dual, "s3.dualstack.eu-west-1"},
		{endpoint + "s3.eu-west-1.amazonaws.com", "s3.eu-west-1"},
		{endpoint + "s3.dualstack.eu-west-1.amazonaws.com", "s3.dualstack.eu-west-1"},
		{"AWS_REGION=us-east-1", "s3.us-east-1"},
		{"AWS_REGION=ap-southeast-6", "s3.ap-southeast-6"},
		{dual + "AWS_REGION=xx-new-9", "s3.dualstack.xx-new-9"},
	} {
		var host string
		s := offline(t, "AWS_ENDPOINT_URL= AWS_REGION=eu-west-1 "+c[0],
			func(r *http.Request) *http.Response {
				host = r.URL.Host
				return response(http.StatusOK, "")
			})
		require.NoError(t, s.Create(t.Context(), "name", nil))
		require.Equal(t, "bucket."+c[1]+".amazonaws.com", host, c[0])
	}
}

func TestWrongVariables(t *testing.T) {
	for variables, want := range map[string]string{
		"AWS_ENDPOINT_URL= AWS_REGION=xx-new-9": "check AWS_REGION",
		"CAIRN_S3_SSE=yes":                      "must be aws:kms",
	} {
		t.Run(variables, func(t *testing.T) {
			setVariables(t, variables)
			_, err := Open(objects.Location{Bucket: "with.dot"})
			require.ErrorContains(t, err, want)
		})
	}
}

func TestCreateRepeatsAfterAConflictAndNamesTheKMSKey(t *testing.T) {
	statuses := []int{409, 409, 200, 501}
	s := offline(t, "CAIRN_S3_SSE_KMS_KEY_ID=alias/a", func(r *http.Request) *http.Response {
		require.Equal(t, "aws:kms", r.Header.Get("X-Amz-Server-Side-Encryption"))
		require.Equal(t, "alias/a", r.Header.Get("X-Amz-Server-Side-Encryption-Aws-Kms-Key-Id"))
		defer func() { statuses = statuses[1:] }()
		return response(statuses[0], "Code")
	})
	synctest.Test(t, func(t *testing.T) {
		require.NoError(t, s.Create(t.Context(), "name", nil))
		require.ErrorContains(t, s.Create(t.Context(), "name", nil), "is not supported")
	})
}

func TestReadersRetry(t *testing.T) {
	var script []*http.Response
	s := offline(t, "", func(*http.Request) *http.Response {
		if len(script) == 0 {
			return response(503, "SlowDown")
		}
		defer func() { script = script[1:] }()
		return script[0]
	})
	synctest.Test(t, func(t *testing.T) {
		warnings := 0
		store := objects.Retrying(s, func(error) { warnings++ })
		failsAfter := func(want string) time.Duration {
			began := time.Now()
			_, err := store.Get(t.Context(), "name")
			require.ErrorContains(t, err, want)
			return time.Since(began)
		}
		require.Less(t, failsAfter("SlowDown"), 5*time.Second, "the address may be wrong")
		script = append(script, response(403, "InvalidObjectState"))
		require.Zero(t, failsAfter("InvalidObjectState"))

		script = append(script, response(200, ""))
		script[0].Body = io.NopCloser(iotest.ErrReader(io.ErrUnexpectedEOF))
		for range 10 {
			script = append(script, response(503, "SlowDown"))
		}
		script = append(script, response(200, "whole"))
		data, err := store.Get(t.Context(), "name")
		require.NoError(t, err)
		require.Equal(t, "whole", string(data))
		require.Equal(t, 1, warnings)
		require.Greater(t, failsAfter("SlowDown"), 4*time.Minute)
	})
}

func TestA404WithoutADocumentIsAnOutage(t *testing.T) {
	for _, body := range []string{"", "404 page not found", "<html><p>no route</p></html>"} {
		s := offline(t, "", func(*http.Request) *http.Response {
			r := response(http.StatusOK, body)
			r.StatusCode = http.StatusNotFound
			return r
		})
		_, getErr := s.Get(t.Context(), "name")
		_, listErr := s.List(t.Context(), "", "")
		for _, err := range []error{getErr, listErr, s.Create(t.Context(), "name", nil)} {
			require.ErrorContains(t, err, "proxy")
			require.NotErrorIs(t, err, objects.ErrNotFound)
			require.NotErrorIs(t, err, objects.ErrRefused)
		}
	}
}

func TestAnErrorNamesTheRegionOfTheBucket(t *testing.T) {
	s := offline(t, "AWS_REGION=eu-west-1", func(*http.Request) *http.Response {
		r := response(http.StatusMovedPermanently, "PermanentRedirect")
		r.Header.Set("X-Amz-Bucket-Region", "ap-south-1")
		return r
	})
	_, err := s.List(t.Context(), "", "")
	require.ErrorContains(t, err, `region "ap-south-1": set AWS_REGION`)
}

// slowBody gives one byte after each pause.
type slowBody struct {
	ctx    context.Context
	pauses []time.Duration
}

func (b *slowBody) Read([]byte) (int, error) {
	if len(b.pauses) == 0 {
		return 0, io.EOF
	}
	err := clock.Sleep(b.ctx, b.pauses[0])
	b.pauses = b.pauses[1:]
	return 1, err
}

func TestADownloadFailsOnlyWithoutProgress(t *testing.T) {
	pauses := slices.Repeat([]time.Duration{time.Minute}, 60)
	s := offline(t, "", func(q *http.Request) *http.Response {
		r := response(http.StatusOK, "")
		r.Body = io.NopCloser(&slowBody{q.Context(), pauses})
		return r
	})
	synctest.Test(t, func(t *testing.T) {
		data, err := objects.Timed(s).Get(t.Context(), "name")
		require.NoError(t, err)
		require.Len(t, data, 60)
		pauses[10] = time.Hour
		began := time.Now()
		_, err = objects.Timed(s).Get(t.Context(), "name")
		require.ErrorContains(t, err, "has not answered in 3m")
		require.Equal(t, 13*time.Minute, time.Since(began))
	})
}
