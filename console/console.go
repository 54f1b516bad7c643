// Package console serves the web console of a member: the files that "make console" builds from
// console/src. It knows nothing of the member. The pages call the same API as every other client.
package console

import (
	"bytes"
	"compress/gzip"
	"embed"
	"encoding/json"
	"fmt"
	"html"
	"io/fs"
	"mime"
	"net/http"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// Path is where the console is served. All of its own addresses are relative, so that it also works
// behind a proxy with a path.
const Path = "/ui/"

// The values of Config.Mode.
const (
	On       = "true"
	ReadOnly = "read-only"
	Off      = "false"
)

// Colors are the colours that a cluster can have.
var Colors = []string{"stone", "blue", "green", "amber", "red", "purple"}

//go:embed dist
var dist embed.FS

// Config is what the pages show before anybody has signed in.
type Config struct {
	// Mode is On, ReadOnly or Off.
	Mode string `json:"-"`
	// Name of the cluster, for people.
	Name string `json:"name"`
	// Color of the cluster, one of Colors.
	Color string `json:"color"`
	// V2 shows the keys of the v2 API as well.
	V2 bool `json:"v2"`
	// Certificates offers to sign in with the certificate of the browser.
	Certificates bool `json:"certificates"`
	// Edit lets users switch on editing. New sets it.
	Edit bool `json:"edit"`
}

// Check returns an error for a mode or a colour that does not exist. It names the flag.
func (c Config) Check() error {
	if modes := []string{On, ReadOnly, Off}; !slices.Contains(modes, c.Mode) {
		return fmt.Errorf("--console: %q is unknown: %s is expected", c.Mode, oneOf(modes))
	}
	if c.Color != "" && !slices.Contains(Colors, c.Color) {
		return fmt.Errorf("--cluster-color: %q is unknown: %s is expected", c.Color, oneOf(Colors))
	}
	return nil
}

func oneOf(names []string) string {
	last := len(names) - 1
	return strings.Join(names[:last], ", ") + " or " + names[last]
}

// file is one file of the console.
type file struct {
	kind  string
	plain []byte
	zip   func() []byte // made at the first request
}

// pages takes memory for the files at the first request: most members never get one.
type pages struct {
	files func() (map[string]*file, error)
}

// New returns the handler of everything below Path.
func New(cfg Config) (http.Handler, error) {
	cfg.Edit = cfg.Mode == On
	settings, err := json.Marshal(cfg)
	if err != nil {
		return nil, err
	}
	return &pages{sync.OnceValues(func() (map[string]*file, error) { return load(settings) })}, nil
}

func load(settings []byte) (map[string]*file, error) {
	entries, err := fs.ReadDir(dist, "dist")
	if err != nil {
		return nil, err
	}
	files := map[string]*file{}
	for _, e := range entries {
		b, err := dist.ReadFile("dist/" + e.Name())
		if err != nil {
			return nil, err
		}
		if e.Name() == index {
			b = bytes.Replace(b, []byte("SETTINGS"), []byte(html.EscapeString(string(settings))), 1)
		}
		files[e.Name()] = newFile(e.Name(), b)
	}
	return files, nil
}

const index = "index.html"

func newFile(name string, b []byte) *file {
	kind := mime.TypeByExtension(path.Ext(name))
	switch path.Ext(name) { // the table of mime can differ between machines
	case ".js":
		kind = "text/javascript; charset=utf-8"
	case "", ".txt":
		kind = "text/plain; charset=utf-8"
	}
	return &file{kind: kind, plain: b, zip: sync.OnceValue(func() []byte {
		var out bytes.Buffer
		w, _ := gzip.NewWriterLevel(&out, gzip.BestCompression) // the level is valid
		_, _ = w.Write(b)                                       // a buffer returns no error
		_ = w.Close()
		return out.Bytes()
	})}
}

// policy lets the page load its own files and call its own member, and nothing else.
const policy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; " +
	"connect-src 'self'; form-action 'none'; base-uri 'none'; frame-ancestors 'none'; " +
	"require-trusted-types-for 'script'; trusted-types 'none'"

// ServeHTTP answers a request for a file. The names of all files but the first page have a hash of
// their content, so browsers keep them.
func (p *pages) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	name := strings.TrimPrefix(r.URL.Path, Path)
	if name == "" {
		name = index
	}
	h := w.Header()
	for k, v := range map[string]string{
		"Content-Security-Policy":      policy,
		"X-Content-Type-Options":       "nosniff",
		"X-Frame-Options":              "DENY",
		"Referrer-Policy":              "no-referrer",
		"Cross-Origin-Opener-Policy":   "same-origin",
		"Cross-Origin-Resource-Policy": "same-origin",
	} {
		h.Set(k, v)
	}
	files, err := p.files()
	if err != nil {
		http.Error(w, "The console cannot be loaded: "+err.Error(), http.StatusInternalServerError)
		return
	}
	f := files[name]
	if f == nil {
		http.Error(w, "The console has no such page. It begins at "+Path+".", http.StatusNotFound)
		return
	}
	h.Set("Cache-Control", "public, max-age=31536000, immutable")
	if name == index {
		h.Set("Cache-Control", "no-cache")
	}
	h.Set("Content-Type", f.kind)
	h.Set("Vary", "Accept-Encoding")
	body := f.plain
	if strings.Contains(r.Header.Get("Accept-Encoding"), "gzip") {
		h.Set("Content-Encoding", "gzip")
		body = f.zip()
	}
	h.Set("Content-Length", strconv.Itoa(len(body)))
	if r.Method != http.MethodHead {
		_, _ = w.Write(body) // the browser has left
	}
}

// Root sends browsers that ask for the first page of the member to the console. All other requests
// go to next.
func Root(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		browser := strings.Contains(r.Header.Get("Accept"), "text/html")
		if r.URL.Path != "/" || r.Method != http.MethodGet || !browser {
			next.ServeHTTP(w, r)
			return
		}
		// http.Redirect would make the address absolute, which is wrong behind a proxy with a path.
		w.Header().Set("Location", strings.TrimPrefix(Path, "/"))
		w.Header().Set("Vary", "Accept")
		w.WriteHeader(http.StatusFound)
	})
}
