package docs

import (
	"context"
	"crypto/tls"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/cairn-kv/cairn/internal/wire"
)

// messageHeading is a heading of the page that is a message, word for word.
var messageHeading = regexp.MustCompile("(?m)^## `(.*)`$")

// People search for the words of their message. So cairn, etcd's API or Go must print them.
func TestMessagesExist(t *testing.T) {
	known := printed(t)
	quoted := regexp.MustCompile(`"[^"]*"`)
	text, err := os.ReadFile("guide/errors.md")
	require.NoError(t, err)
	messages := messageHeading.FindAllStringSubmatch(string(text), -1)
	require.Greater(t, len(messages), 20)
	chinese, err := os.ReadFile("zh/guide/errors.md")
	require.NoError(t, err)
	require.Equal(t, messages, messageHeading.FindAllStringSubmatch(string(chinese), -1))
	for _, m := range messages {
		message := m[1]
		if strings.HasPrefix(message, "etcdserver: ") {
			require.IsType(t, rpctypes.EtcdError{}, rpctypes.Error(plainError(message)),
				"etcd does not have the message %q", message)
		}
		format := quoted.ReplaceAllString(message, "%q")
		require.True(t, strings.Contains(known, message) || strings.Contains(known, format),
			"nothing prints %q", message)
	}
}

// A refusal must name its gate, or no metric counts it. And the page must explain each gate.
func TestEachGateIsCountedAndExplained(t *testing.T) {
	code := printed(t)
	require.Empty(t, regexp.MustCompile(`(return|=|Err:) (nil, )?wire\.ErrTooManyRequests`).
		FindAllString(code, -1), "return a wire.Overload")
	require.Len(t, wire.Overloads, strings.Count(code, ` Overload = "`))
	for _, page := range []string{"guide/errors.md", "zh/guide/errors.md"} {
		for _, gate := range wire.Overloads {
			require.Contains(t, textOf(t, page), "`"+string(gate)+"`")
		}
	}
}

type plainError string

func (e plainError) Error() string { return string(e) }

// handshakeWithoutTLS returns the error of a TLS client whose server speaks plain HTTP.
func handshakeWithoutTLS(t *testing.T) error {
	plain := httptest.NewServer(http.NotFoundHandler())
	defer plain.Close()
	conn, err := tls.Dial("tcp", plain.Listener.Addr().String(), &tls.Config{})
	if err == nil {
		conn.Close()
	}
	require.Error(t, err)
	return err
}

// printed returns the code of cairn, and the errors of Go that the page has.
func printed(t *testing.T) string {
	var all strings.Builder
	for _, err := range []error{
		syscall.ECONNREFUSED, syscall.EADDRINUSE, context.DeadlineExceeded, handshakeWithoutTLS(t),
		&tls.CertificateVerificationError{},
	} {
		all.WriteString(err.Error() + "\n")
	}
	err := filepath.WalkDir("../internal", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || filepath.Ext(path) != ".go" || strings.HasSuffix(path, "_test.go") {
			return err
		}
		code, err := os.ReadFile(path)
		all.Write(code)
		return err
	})
	require.NoError(t, err)
	return all.String()
}
