package frame

import (
	"context"
	"fmt"
	"strings"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/client"
)

// V2Hint is for a command that has found nothing at a key or a prefix. It returns what to tell the
// user if only the v2 API has that key, and otherwise "". The member answers only for a user who
// may read the key there. An etcd does not answer.
func (s *Session) V2Hint(ctx context.Context, c *client.Client, key string) string {
	ctx, cancel := context.WithTimeout(ctx, s.Timeout()/10) // a hint is worth no long wait
	defer cancel()
	answer, err := inspectpb.NewInspectClient(c.ActiveConnection()).Access(ctx,
		&inspectpb.AccessRequest{Key: []byte(key), V2: true})
	if err != nil || !answer.InV2 || isInV3(ctx, c, key) {
		return ""
	}
	subject := fmt.Sprintf("%q", key)
	if key == "" {
		subject = "keys"
	}
	return "The v2 API has " + subject + ", but this command sees only the keys of v3. " +
		"`cairn ctl2` reads those of v2, and `cairn migrate-v2` copies them"
}

// isInV3 reports whether the user sees that key now, or one below it. A command that has found
// nothing then lacks the key's past, or has asked too narrowly.
func isInV3(ctx context.Context, c *client.Client, key string) bool {
	found := func(key string, opts ...client.OpOption) bool {
		resp, err := c.Get(ctx, key, append(opts, client.WithCountOnly())...)
		return err == nil && resp.Count > 0
	}
	if key == "" || strings.HasSuffix(key, "/") {
		return found(key, client.WithPrefix())
	}
	return found(key) || found(key+"/", client.WithPrefix())
}

// NoteV2 prints the V2Hint, if there is one.
func (s *Session) NoteV2(ctx context.Context, c *client.Client, key string) {
	if hint := s.V2Hint(ctx, c, key); hint != "" {
		s.Note("%s.", hint)
	}
}
