package rpc

import (
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/net/http2"
)

func TestAFullSocketStopsNeitherADirectSenderNorOtherClients(t *testing.T) {
	withGuard(t, 0, func(f *fixture) {
		deaf := f.unreading()
		deaf.open("Chat")
		// The answers are more than the socket holds, and less than the window of the stream.
		var sent strings.Builder
		for i := range 50 {
			m := message(strconv.Itoa(i) + pattern(1000))
			sent.WriteString(m)
			deaf.send(http2.FrameData, 0, deaf.id, m)
		}
		deaf.end("")
		require.Zero(f, f.running.Load(), "the handler has sent all answers")

		began := time.Now()
		require.NoError(f, f.client().call(f.Context(), "Echo", "a"))
		require.Zero(f, time.Since(began))

		go deaf.read()
		synctest.Wait()
		require.Equal(f, answer{outcome: "200/0", data: sent.String(), ended: true}, deaf.newest())
	})
}

// A connection in memory leaves a rest of each direct write.
func TestTheRestOfADirectAnswerWaitsForNoOtherOutput(t *testing.T) {
	withGuard(t, 0, func(f *fixture) {
		r := f.raw()
		r.open("Chat")
		sent := ""
		for i := range 3 {
			synctest.Wait()
			m := message(strconv.Itoa(i))
			sent += m
			r.send(http2.FrameData, 0, r.id, m)
			synctest.Wait()
			require.Equal(f, sent, r.newest().data)
		}
	})
}
