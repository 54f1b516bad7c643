package s3

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/objects"
)

// addressedStore lists the bucket at one address. It records where objects are written.
type addressedStore struct {
	listsAt string
	others  func() *http.Response // for a listing at another address
	denies  bool
	written []string
}

func (s *addressedStore) respond(q *http.Request) *http.Response {
	switch address := q.URL.Host + q.URL.Path; {
	case q.URL.Query().Has("location"):
		return response(http.StatusForbidden, "AccessDenied")
	case q.Method == http.MethodPut:
		s.written = append(s.written, address)
		return response(http.StatusOK, "")
	case address != s.listsAt:
		return s.others()
	case s.denies:
		return response(http.StatusForbidden, "AccessDenied")
	}
	return lastPage("name")
}

func TestAnEndpointThatBeginsWithTheBucket(t *testing.T) {
	noKey := func() *http.Response { return response(http.StatusNotFound, "NoSuchKey") }
	denied := func() *http.Response { return response(http.StatusForbidden, "AccessDenied") }
	buckets := func() *http.Response {
		return response(http.StatusOK, "<ListAllMyBucketsResult><Buckets><Bucket><Name>bucket"+
			"</Name></Bucket></Buckets></ListAllMyBucketsResult>")
	}
	const own, amazon = "bucket.store.invalid:9000", "bucket.s3.eu-west-1.amazonaws.com"
	for name, c := range map[string]struct {
		variables string
		store     addressedStore
	}{
		"virtual host":  {own, addressedStore{listsAt: own + "/", others: noKey}},
		"narrow policy": {own, addressedStore{listsAt: own + "/", others: denied}},
		"without a region": {own + " AWS_REGION=",
			addressedStore{listsAt: own + "/", others: noKey}},
		"service":             {own, addressedStore{listsAt: own + "/bucket/", others: buckets}},
		"service with policy": {own, addressedStore{listsAt: own + "/bucket/", others: denied}},
		"Amazon":              {amazon, addressedStore{listsAt: amazon + "/", others: noKey}},
	} {
		t.Run(name, func(t *testing.T) {
			s := offline(t, "AWS_REGION=eu-west-1 AWS_ENDPOINT_URL=https://"+c.variables,
				c.store.respond)
			c.store.denies = true
			require.ErrorContains(t, s.Create(t.Context(), "name", nil), "s3:ListBucket")
			c.store.denies = false
			require.NoError(t, s.Create(t.Context(), "name", nil))
			require.Equal(t, []string{c.store.listsAt + "name"}, c.store.written)
			items, err := s.List(t.Context(), "", "")
			require.NoError(t, err)
			require.Equal(t, []objects.Item{{Name: "name", Size: 1}}, items)
		})
	}
}

func TestAStoreThatRefusesPathsGetsAdvice(t *testing.T) {
	s := offline(t, "AWS_ENDPOINT_URL=https://store.invalid", func(*http.Request) *http.Response {
		return response(http.StatusForbidden, "PathStyleDomainForbidden")
	})
	_, err := s.List(t.Context(), "", "")
	require.ErrorContains(t, err, "AWS_ENDPOINT_URL: bucket.store.invalid")
}
