package s3

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"

	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/s3utils"
	"github.com/minio/minio-go/v7/pkg/signer"

	"github.com/cairn-kv/cairn/internal/storage/objects"
)

// listTransport adds two things to the listings of the library, which has no option for them. Each
// page counts as progress, also an empty one: a bucket sends those while it passes delete markers.
// And no page has the owner of each object, which only adds bytes.
type listTransport struct {
	next  http.RoundTripper
	creds *credentials.Credentials
}

// listingState belongs to one call of List.
type listingState struct {
	token string // of the last page that the store has sent
}

type listingKey struct{}

func withListing(ctx context.Context) context.Context {
	return context.WithValue(ctx, listingKey{}, &listingState{})
}

func (t listTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	query := r.URL.Query()
	state, isListing := r.Context().Value(listingKey{}).(*listingState)
	if !isListing || !query.Has("list-type") {
		return t.next.RoundTrip(r)
	}
	token := query.Get("continuation-token")
	if token != "" && token == state.token { // this would count as progress for ever
		return nil, errors.New("the store sends the same page of a listing again and again")
	}
	r, err := t.withoutOwners(r)
	if err != nil {
		return nil, err
	}
	response, err := t.next.RoundTrip(r)
	if err == nil && response.StatusCode == http.StatusOK {
		state.token = token
		response.Body = struct {
			io.Reader
			io.Closer
		}{objects.WithProgress(r.Context(), response.Body), response.Body}
	}
	return response, err
}

// withoutOwners signs the request again, because the signature covers the query.
func (t listTransport) withoutOwners(r *http.Request) (*http.Request, error) {
	region, isPlain := signedRegion(r.Header.Get("Authorization"))
	if !isPlain {
		return r, nil
	}
	keys, err := t.creds.GetWithContext(nil)
	if err != nil {
		return nil, err
	}
	query := r.URL.Query()
	query.Del("fetch-owner")
	r = r.Clone(r.Context())
	r.URL.RawQuery = s3utils.QueryEncode(query)
	return signer.SignV4(*r, keys.AccessKeyID, keys.SecretAccessKey, keys.SessionToken, region), nil
}

// signedRegion reads "... Credential=KEY/DATE/REGION/s3/aws4_request, ...". It reports false for
// the signatures of other services, such as S3 Express.
func signedRegion(authorization string) (region string, ok bool) {
	scope, _, ok := strings.Cut(authorization, "/s3/aws4_request")
	return scope[strings.LastIndexByte(scope, '/')+1:], ok
}
