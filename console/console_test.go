package console

import (
	"compress/gzip"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func get(t *testing.T, h http.Handler, path string, header ...string) *http.Response {
	r := httptest.NewRequest(http.MethodGet, path, nil)
	for i := 0; i < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return w.Result()
}

func body(t *testing.T, r io.Reader) string {
	b, err := io.ReadAll(r)
	require.NoError(t, err)
	return string(b)
}

// The console is built from the sources that are here. If this fails, run "make console".
func TestBuiltFromTheseSources(t *testing.T) {
	built, err := os.ReadFile("dist/SOURCE")
	require.NoError(t, err)
	var sums strings.Builder
	add := func(path string) {
		b, err := os.ReadFile(path)
		require.NoError(t, err)
		// Git may have changed the ends of the lines.
		sum := sha256.Sum256([]byte(strings.ReplaceAll(string(b), "\r\n", "\n")))
		fmt.Fprintf(&sums, "%s %s\n", filepath.ToSlash(path), hex.EncodeToString(sum[:]))
	}
	for _, name := range []string{
		"build.mjs", "package-lock.json", "package.json", "tsconfig.json",
	} {
		add(name)
	}
	require.NoError(t, filepath.WalkDir("src", func(path string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			add(path)
		}
		return err
	}))
	sum := sha256.Sum256([]byte(sums.String()))
	require.Equal(t, strings.TrimSpace(string(built)), hex.EncodeToString(sum[:]),
		"console/dist is older than its sources: run make console")
}

// Every file that a page names exists, and the browser may keep it.
func TestFilesOfThePage(t *testing.T) {
	h, err := New(Config{Mode: On, Name: `a "name" <b>`, Color: "blue"})
	require.NoError(t, err)
	page := get(t, h, Path)
	require.Equal(t, "no-cache", page.Header.Get("Cache-Control"))
	require.Contains(t, page.Header.Get("Content-Security-Policy"), "default-src 'none'")
	text := body(t, page.Body)
	require.Contains(t, text, `a \&#34;name\&#34; \u003cb\u003e`)
	require.Contains(t, text, `&#34;edit&#34;:true`)
	names := regexp.MustCompile(`(?:src|href)="([^"]+)"`).FindAllStringSubmatch(text, -1)
	require.GreaterOrEqual(t, len(names), 3)
	for _, m := range names {
		require.False(t, strings.HasPrefix(m[1], "/"), "%s works only without a proxy", m[1])
		f := get(t, h, Path+m[1], "Accept-Encoding", "gzip")
		require.Equal(t, http.StatusOK, f.StatusCode, m[1])
		require.Contains(t, f.Header.Get("Cache-Control"), "immutable")
		z, err := gzip.NewReader(f.Body)
		require.NoError(t, err)
		require.Equal(t, body(t, get(t, h, Path+m[1]).Body), body(t, z))
	}
	require.Equal(t, http.StatusNotFound, get(t, h, Path+"../console.go").StatusCode)
}

func TestReadOnly(t *testing.T) {
	h, err := New(Config{Mode: ReadOnly})
	require.NoError(t, err)
	require.Contains(t, body(t, get(t, h, Path).Body), `&#34;edit&#34;:false`)
}

// What the first page loads stays small: people open it from far away.
func TestSizes(t *testing.T) {
	h, err := New(Config{Mode: On})
	require.NoError(t, err)
	start, all := 0, 0
	page := body(t, get(t, h, Path).Body)
	files, err := h.(*pages).files()
	require.NoError(t, err)
	for name, f := range files {
		all += len(f.plain)
		if strings.Contains(page, `"`+name+`"`) {
			start += len(f.zip())
		}
	}
	require.NotZero(t, start)
	require.Less(t, start, 100_000, "compressed bytes of the first page")
	require.Less(t, all, 1_600_000, "bytes in the binary")
}

func TestRoot(t *testing.T) {
	h := Root(http.NotFoundHandler())
	r := get(t, h, "/", "Accept", "text/html,*/*;q=0.8")
	require.Equal(t, http.StatusFound, r.StatusCode)
	require.Equal(t, "ui/", r.Header.Get("Location"))
	require.Equal(t, http.StatusNotFound, get(t, h, "/", "Accept", "*/*").StatusCode)
	require.Equal(t, http.StatusNotFound, get(t, h, "/v2", "Accept", "text/html").StatusCode)
}

func TestCheck(t *testing.T) {
	require.NoError(t, Config{Mode: On, Color: "red"}.Check())
	require.EqualError(t, Config{Mode: "yes"}.Check(),
		`--console: "yes" is unknown: true, read-only or false is expected`)
	require.EqualError(t, Config{Mode: Off, Color: "pink"}.Check(),
		`--cluster-color: "pink" is unknown: stone, blue, green, amber, red or purple is expected`)
}

// What the server can report has a sentence in Chinese.
func TestReportsInChinese(t *testing.T) {
	texts, err := os.ReadFile("src/texts/server.ts")
	require.NoError(t, err)
	for path, code := range map[string]string{
		"../internal/api/doctor/*.go":     `Code(?::| =) *"([a-z-]+)"`,
		"../internal/api/inspect/past.go": `(?:happened\(now|tell\(|\{\{)[, ]*"([a-z-]+)"`,
	} {
		files, err := filepath.Glob(path)
		require.NoError(t, err)
		var source []byte
		for _, file := range files {
			if filepath.Base(file) != "access.go" { // its findings are for the command line
				text, err := os.ReadFile(file)
				require.NoError(t, err)
				source = append(source, text...)
			}
		}
		codes := regexp.MustCompile(code).FindAllStringSubmatch(string(source), -1)
		require.Greater(t, len(codes), 6, path)
		for _, m := range codes {
			require.Regexp(t, `(?m)^  "?`+m[1]+`"?: \(`, string(texts))
		}
	}
}

func TestTheFilesAreLoadedAtTheFirstRequest(t *testing.T) {
	allocations := testing.AllocsPerRun(5, func() {
		_, err := New(Config{Mode: On})
		require.NoError(t, err)
	})
	require.Less(t, allocations, 15.0)
}
