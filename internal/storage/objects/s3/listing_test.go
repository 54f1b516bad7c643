package s3

import (
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/minio/minio-go/v7/pkg/signer"
	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/storage/objects"
)

func emptyPage(nextToken any) *http.Response {
	return response(http.StatusOK, fmt.Sprint("<ListBucketResult><IsTruncated>true</IsTruncated>",
		"<NextContinuationToken>", nextToken, "</NextContinuationToken></ListBucketResult>"))
}

func lastPage(key string) *http.Response {
	return response(http.StatusOK, "<ListBucketResult><Name>bucket</Name><Contents><Key>"+key+
		"</Key><Size>1</Size></Contents></ListBucketResult>")
}

func TestAListingFailsOnlyWithoutProgress(t *testing.T) {
	const pages = 100
	stalls, repeats := -1, -1
	s := offline(t, "", func(q *http.Request) *http.Response {
		page, _ := strconv.Atoi(q.URL.Query().Get("continuation-token"))
		_ = clock.Sleep(q.Context(), 10*time.Second)
		switch page {
		case stalls:
			<-q.Context().Done()
		case repeats:
			return emptyPage(page)
		case pages:
			return lastPage("log/name")
		}
		return emptyPage(page + 1)
	})
	synctest.Test(t, func(t *testing.T) {
		items, err := objects.Timed(s).List(t.Context(), "log", "")
		require.NoError(t, err)
		require.Equal(t, []objects.Item{{Name: "name", Size: 1}}, items)

		repeats = 5
		_, err = objects.Timed(s).List(t.Context(), "log", "")
		require.ErrorContains(t, err, "the same page")

		stalls = 3
		began := time.Now()
		_, err = objects.Timed(s).List(t.Context(), "log", "")
		require.ErrorIs(t, err, objects.ErrSilent)
		require.Equal(t, 45*time.Second, time.Since(began))
	})
}

func TestAListingBeginsAfterANameAndAsksForNoOwners(t *testing.T) {
	var sent *http.Request
	s := offline(t, "AWS_REGION=eu-west-1 AWS_SESSION_TOKEN=t", func(q *http.Request) *http.Response {
		sent = q
		return lastPage("a b/7")
	})
	synctest.Test(t, func(t *testing.T) {
		_, err := s.List(t.Context(), "a b", "6")
		require.NoError(t, err)
		require.Equal(t, "delimiter=%2F&encoding-type=url&list-type=2&prefix=a%20b%2F&"+
			"start-after=a%20b%2F6", sent.URL.RawQuery)
		want := signer.SignV4(*sent.Clone(t.Context()), "test", "test-secret", "t", "eu-west-1")
		require.Equal(t, want.Header, sent.Header)
	})
}

func TestAFailedListingMissesNoObject(t *testing.T) {
	s := offline(t, "", func(*http.Request) *http.Response { return response(404, "NoSuchKey") })
	_, listErr := s.List(t.Context(), "", "")
	for _, err := range []error{listErr, s.Create(t.Context(), "name", nil)} {
		require.NotErrorIs(t, err, objects.ErrNotFound)
		require.ErrorContains(t, err, "AWS_ENDPOINT_URL")
	}
	require.NoError(t, s.Delete(t.Context(), "name"))
}

func TestARefusalNamesThePermission(t *testing.T) {
	s := offline(t, "", func(*http.Request) *http.Response { return response(403, "AccessDenied") })
	_, getErr := s.Get(t.Context(), "name")
	_, listErr := s.List(t.Context(), "", "")
	for permission, err := range map[string]error{
		"s3:GetObject, and kms:Decrypt": getErr, "s3:ListBucket": listErr,
		"s3:PutObject":    s.Create(t.Context(), "name", nil),
		"s3:DeleteObject": s.Delete(t.Context(), "name"),
	} {
		require.ErrorIs(t, err, objects.ErrRefused)
		require.ErrorContains(t, err, permission)
	}
}

func FuzzSignedRegion(f *testing.F) {
	f.Add("key", "eu-west-1")
	f.Add("with/slash", "auto")
	f.Fuzz(func(t *testing.T, key, region string) {
		signedRegion(key) // any text must not panic
		if key == "" || strings.Contains(region, "/") ||
			strings.Contains(key+region, "aws4_request") {
			return
		}
		r, err := http.NewRequest(http.MethodGet, "http://store.invalid/", nil)
		require.NoError(t, err)
		r = signer.SignV4(*r, key, "secret", "", region)
		got, ok := signedRegion(r.Header.Get("Authorization"))
		require.True(t, ok)
		require.Equal(t, region, got)
	})
}

func TestASlowFirstPageGetsMoreTimeForAWhile(t *testing.T) {
	const slow = 18 * time.Second
	s := offline(t, "", func(q *http.Request) *http.Response {
		_ = clock.Sleep(q.Context(), slow)
		return lastPage("log/name")
	})
	require.Greater(t, s.transport.ResponseHeaderTimeout, slow)
	synctest.Test(t, func(t *testing.T) {
		store := objects.Timed(s)
		items, err := objects.Retrying(store, func(error) {}).List(t.Context(), "log", "")
		require.NoError(t, err)
		require.Len(t, items, 1)
		for range 100 {
			_, err = store.List(t.Context(), "log", "")
			require.NoError(t, err)
		}

		time.Sleep(time.Hour)
		_, err = store.List(t.Context(), "log", "")
		require.ErrorContains(t, err, "has not answered in 15s")
	})
}
