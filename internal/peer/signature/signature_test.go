package signature

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/state/cluster"
)

// network has members 1, 2 and 3 at the hosts m1, m2 and m3.
type network struct {
	list     map[cluster.ID][]string
	signers  map[cluster.ID]*Signer
	checkers map[string]*Checker // by host; a request to another host gets no response
	calls    atomic.Int64
}

func signerOf(id cluster.ID) *Signer {
	s := NewSigner()
	s.SignAs(id)
	return s
}

func newNetwork() *network {
	n := &network{list: map[cluster.ID][]string{}, signers: map[cluster.ID]*Signer{},
		checkers: map[string]*Checker{}}
	for id := cluster.ID(1); id <= 3; id++ {
		host := "m" + id.String()
		n.list[id], n.signers[id] = []string{"http://" + host}, signerOf(id)
		n.checkers[host] = &Checker{Member: id, Send: n.send,
			OwnKeys:  func() [][]byte { return [][]byte{n.signers[id].PublicKey()} },
			PeerURLs: func(of cluster.ID) []string { return n.list[of] }}
	}
	return n
}

func (n *network) send(r *http.Request) (*http.Response, error) {
	n.calls.Add(1)
	checker := n.checkers[r.URL.Host]
	if checker == nil || r.Context().Err() != nil {
		<-r.Context().Done()
		return nil, errors.New("no response")
	}
	w := httptest.NewRecorder()
	checker.ServeHTTP(w, r)
	return w.Result(), nil
}

func signed(by *Signer, host string) *http.Request {
	r := httptest.NewRequest(http.MethodGet, "http://"+host+"/cairn/image", nil)
	by.Sign(r)
	return r
}

func TestOnlyAListedMemberPasses(t *testing.T) {
	n := newNetwork()
	m1 := n.checkers["m1"]
	require.NoError(t, m1.Check(signed(n.signers[2], "m1")))
	require.NoError(t, m1.Check(signed(n.signers[2], "M1")))
	require.NoError(t, m1.Check(signed(n.signers[1], "m1")))

	renamed := signed(n.signers[2], "m1")
	renamed.Header.Set(header, strings.Replace(renamed.Header.Get(header), "1 2 ", "1 3 ", 1))
	for want, requests := range map[string][]*http.Request{
		"no signature":          {signed(nil, "m1"), signed(NewSigner(), "m1")},
		"does not know the key": {signed(signerOf(2), "m1"), signed(signerOf(1), "m1")},
		"not in the list":       {signed(signerOf(4), "m1")},
		"for another address": {signed(n.signers[2], "stranger"), signed(n.signers[2], "m3"),
			renamed},
	} {
		for _, r := range requests {
			require.ErrorContains(t, m1.Check(r), want)
		}
	}
}

func TestAKeyEndsWithItsMemberAndItsProcess(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork()
		m1, old := n.checkers["m1"], n.signers[2]
		for range 10 {
			require.NoError(t, m1.Check(signed(old, "m1")))
			require.NoError(t, m1.Check(signed(n.signers[3], "m1")))
		}
		require.EqualValues(t, 2, n.calls.Load())

		delete(n.list, 3)
		require.ErrorContains(t, m1.Check(signed(n.signers[3], "m1")), "not in the list")

		n.signers[2] = signerOf(2)
		time.Sleep(keysLast)
		require.ErrorContains(t, m1.Check(signed(old, "m1")), "does not know the key")
		require.Len(t, m1.fetched, 1)

		n.signers[2] = signerOf(2) // a member that has restarted need not wait
		require.NoError(t, m1.Check(signed(n.signers[2], "m1")))
	})
}

func TestTheCallBackFindsTheMemberAtAnyOfItsAddresses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork()
		m1, began := n.checkers["m1"], time.Now()
		n.list[2] = []string{"http://m3"}
		require.ErrorContains(t, m1.Check(signed(n.signers[2], "m1")), "something else answers")

		n.list[2] = []string{"http://silent", "http://m3", "http://m2"}
		gone, cancel := context.WithCancel(t.Context())
		cancel()
		require.NoError(t, m1.Check(signed(n.signers[2], "m1").WithContext(gone)))
		require.Zero(t, time.Since(began))

		n.list[3] = []string{"http://silent"}
		require.ErrorContains(t, m1.Check(signed(n.signers[3], "m1")), "cannot call member 3 back")
	})
}

func FuzzHeader(f *testing.F) {
	f.Add(signed(signerOf(2), "m1").Header.Get(header))
	f.Add("1 2 00 00")
	n := newNetwork()
	f.Fuzz(func(t *testing.T, text string) {
		r := signed(nil, "m1")
		r.Header.Set(header, text)
		require.Error(t, n.checkers["m1"].Check(r))
	})
}
