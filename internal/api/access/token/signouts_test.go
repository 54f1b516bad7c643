package token

import (
	"errors"
	"math"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func isValid(t *testing.T, p Provider, token string) bool {
	_, err := p.Identify(t.Context(), token, 1)
	return err == nil
}

func TestASignOutEndsBothFormsOfOneSimpleToken(t *testing.T) {
	const early, exact, other = "abcdefghijklmnop.6", "abcdefghijklmnop.7", "Abcdefghijklmnop.8"
	for _, used := range []string{early, exact} {
		s, _ := newTestSimple(t)
		s.peers = func() Peers { return Peers{Early: true} }
		s.Login("ann", exact)
		s.Login("ann", other)
		require.True(t, isValid(t, s, used))
		require.NotContains(t, s.SignOutText(used, "ann"), "bcdefghijklmnop")
		s.Logout("", s.SignOutText(used, "ann"))
		s.Logout("", s.SignOutText(used, "ann"))
		require.False(t, isValid(t, s, early))
		require.False(t, isValid(t, s, exact))
		require.True(t, isValid(t, s, other))
		require.Len(t, s.byName, 1)
		s.Logout("", "")
		require.Empty(t, s.byName)
	}
}

func TestASignOutEndsOneJWT(t *testing.T) {
	key := filepath.Join(t.TempDir(), "key")
	require.NoError(t, os.WriteFile(key, []byte("secret"), 0o600))
	p, err := New(Config{Options: "jwt,sign-method=HS256,priv-key=" + key, Logger: quiet()})
	require.NoError(t, err)
	ended, err := p.Issue("ann", 1, "")
	require.NoError(t, err)
	other, err := p.Issue("ann", 1, "")
	require.NoError(t, err)
	require.Regexp(t, `^[0-9a-f]{32}@\d{10}@[0-9a-f]{32}$`, p.SignOutText(ended, "ann"))
	p.Logout("", p.SignOutText(ended, "ann"))
	require.False(t, isValid(t, p, ended))
	require.True(t, isValid(t, p, other))

	expires, err := unverifiedClaims(ended).GetExpirationTime()
	require.NoError(t, err)
	require.NotEmpty(t, SignOutsOf(p).current(expires.Time), "it must last as long as the token")
}

func TestAQuestionAndItsAnswerAreSentAgainAfterAnError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, text := newSignOuts(), newSignOut("a.1", "ann", math.MaxInt64).String()
		s.apply(text, time.Now())
		raise(s.missed)
		sent := make(chan string, 10)
		go s.Run(t.Context(), func(text string) error {
			sent <- text
			if len(sent)%2 == 1 {
				return errors.New("no leader")
			}
			s.apply(text, time.Now())
			return nil
		})
		time.Sleep(time.Minute) // real time: never, it runs in synctest
		require.Len(t, sent, 4)
		require.Equal(t, []string{askAgain, askAgain, text, text},
			[]string{<-sent, <-sent, <-sent, <-sent})
	})
}

func TestAUserWhoFillsTheListBringsBackNoTokenOfAnother(t *testing.T) {
	s, now := newSignOuts(), time.Unix(100, 0)
	words := []string{newSignOut("first.1", "ann", 200).String()}
	for i := range maxSignOuts {
		words = append(words, newSignOut(strconv.Itoa(i)+".1", "eve", 200).String())
	}
	s.apply(strings.Join(words, " "), now)
	require.Len(t, s.names, maxSignOuts)
	require.True(t, s.Has("first.1"))
	require.False(t, s.Has("0.1"))
	require.True(t, s.Has("1.1"))
	texts := s.current(now)
	require.Len(t, strings.Fields(texts[0]), signOutsInEntry)
	require.Len(t, strings.Fields(strings.Join(texts, " ")), maxSignOuts)
}

func TestSignOutsExpireInAnyOrder(t *testing.T) {
	s := newSignOuts()
	lasting, brief := newSignOut("a.1", "ann", 900).String(), newSignOut("b.1", "bob", 200).String()
	names := s.apply(strings.Join([]string{lasting, "damaged", "ab@900@cd", brief, lasting}, " "),
		time.Unix(100, 0))
	require.Len(t, names, 3)
	require.Equal(t, []string{lasting + " " + brief}, s.current(time.Unix(200, 0)))
	require.Equal(t, []string{lasting}, s.current(time.Unix(201, 0)))
	s.apply(lasting, time.Unix(201, 0))
	require.False(t, s.Has("b.1"))
	require.Len(t, s.order, 1)
	require.Len(t, s.owned, 1)
}

// The text is stored in the log, so its form must stay.
func TestTheTextOfASignOut(t *testing.T) {
	require.Equal(t, "f39dac6cbaba535e2c207cd0cd8f1549@1800000000@49915e0d7d4b402e3017d010bc1c0e83",
		newSignOut("abcdefghijklmnop.7", "ann", 1800000000).String())
}
