package virtual_test

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/test/virtual"
)

const ruleSignOut rule = "no member accepts a token after its sign-out"

// keepSigningOut visits the members in turn, as the web console does.
func (r *run) keepSigningOut() (check func()) {
	if !r.Passwords {
		return func() {}
	}
	k, web, urls := r.c.Cairn(r.c.URLs()...), r.c.HTTP(), r.c.URLs()
	var ended []string
	r.working.Go(func() {
		for n := 0; sleep(r.ctx, 5*time.Second); n++ {
			if r.quiet && r.faulty.Load() {
				continue
			}
			ctx, cancel := context.WithTimeout(r.ctx, callTimeout)
			if token, err := signInAndOut(ctx, k, web, urls[n%len(urls)]); err == nil {
				ended = append(ended, token)
			}
			cancel()
		}
	})
	return func() {
		for _, m := range r.c.Members {
			if !m.Serves() {
				continue
			}
			for _, token := range ended {
				url := m.URL() + "/v3/maintenance/status"
				r.note(ruleSignOut, post(r.t.Context(), web, url, token, http.StatusUnauthorized))
			}
		}
	}
}

// signInAndOut returns a token that the member at url has ended.
func signInAndOut(
	ctx context.Context, k *client.Client, web *http.Client, url string,
) (token string, _ error) {
	login, err := k.Authenticate(ctx, virtual.User, virtual.Password)
	if err != nil {
		return "", err
	}
	return login.Token, post(ctx, web, url+access.SignOutPath, login.Token, http.StatusNoContent)
}

func post(ctx context.Context, web *http.Client, url, token string, want int) error {
	q, err := http.NewRequestWithContext(ctx, http.MethodPost, url, nil)
	if err != nil {
		return err
	}
	q.Header.Set("Authorization", token)
	response, err := web.Do(q)
	if err != nil {
		return err
	}
	err = response.Body.Close()
	if response.StatusCode != want {
		return fmt.Errorf("%s: %s in place of %d", url, response.Status, want)
	}
	return err
}
