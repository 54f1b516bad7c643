package s3

import (
	"cmp"
	"fmt"
	"html"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/fakes3"
)

// TestMain makes a server on loopback the proxy for all other addresses. So a request for which a
// test has no mock stays on this machine, and fails the run.
func TestMain(m *testing.M) {
	var hasStrayed atomic.Bool
	trap := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Println("FAIL: a test has sent a request for", r.Host)
		hasStrayed.Store(true)
		w.WriteHeader(http.StatusForbidden)
	}))
	for name, value := range map[string]string{"HTTP_PROXY": trap.URL, "HTTPS_PROXY": trap.URL,
		"NO_PROXY": "", "no_proxy": ""} {
		if err := os.Setenv(name, value); err != nil {
			panic(err)
		}
	}
	code := m.Run()
	trap.Close()
	if hasStrayed.Load() {
		code = 1
	}
	os.Exit(code)
}

// amazon is S3 and each service that gives keys. The ID of a key says how it was obtained: "r<a"
// is the role r, assumed with the key a.
type amazon struct {
	url  string
	home string

	mu      sync.Mutex
	signers []string // of the requests to S3
	asked   int      // requests for keys
}

var keyID = regexp.MustCompile(`Credential=([^/]*)/`)

func signerOf(r *http.Request) string {
	if match := keyID.FindStringSubmatch(r.Header.Get("Authorization")); match != nil {
		return match[1]
	}
	return "nobody"
}

// startAmazon gives the test an empty home, no keys, and a machine with a role.
func startAmazon(t *testing.T) *amazon {
	setVariables(t, noKeys+"AWS_SHARED_CREDENTIALS_FILE= AWS_CONFIG_FILE= "+
		"AWS_EC2_METADATA_DISABLED=")
	a := &amazon{home: t.TempDir()}
	server := httptest.NewServer(a)
	t.Cleanup(server.Close)
	a.url = server.URL
	fakes3.SetKeyServices(t, a.url)
	t.Setenv("AWS_ENDPOINT_URL", a.url)
	t.Setenv("HOME", a.home)
	t.Setenv("USERPROFILE", a.home)
	return a
}

// write makes a file below ~/.aws.
func (a *amazon) write(t *testing.T, name, text string) {
	path := filepath.Join(a.home, ".aws", name)
	require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o700))
	require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
}

// takeRequests returns what has arrived since the last call.
func (a *amazon) takeRequests() (signers []string, asked int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	signers, asked, a.signers, a.asked = a.signers, a.asked, nil, 0
	return signers, asked
}

func (a *amazon) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if strings.HasPrefix(r.URL.Path, "/bucket/") {
		a.signers = append(a.signers, signerOf(r))
		status := http.StatusNoContent
		if strings.HasSuffix(r.URL.Path, "/forbidden") {
			status = http.StatusForbidden
		}
		w.WriteHeader(status)
		return
	}
	a.asked++
	status, body := keyResponse(r)
	w.Header().Set("X-Aws-Ec2-Metadata-Token-Ttl-Seconds", "300")
	w.WriteHeader(status)
	_, _ = fmt.Fprint(w, body)
}

func keyResponse(r *http.Request) (status int, body string) {
	const (
		asJSON = `{"Code": "Success", "AccessKeyId": %q, "SecretAccessKey": "s", "Token": "t",
			"Expiration": "2100-01-01T00:00:00Z"}`
		asXML = `<%[1]sResponse><%[1]sResult><Credentials><AccessKeyId>%[2]s</AccessKeyId>
			<SecretAccessKey>s</SecretAccessKey><SessionToken>t</SessionToken>
			<Expiration>2100-01-01T00:00:00Z</Expiration></Credentials></%[1]sResult></%[1]sResponse>`
		roles = "/latest/meta-data/iam/security-credentials/"
	)
	switch action, role := r.FormValue("Action"), r.FormValue("RoleArn"); {
	case role == "denied":
		return http.StatusForbidden, "<ErrorResponse><Error><Code>AccessDenied</Code></Error>" +
			"</ErrorResponse>"
	case action != "":
		if external := r.FormValue("ExternalId"); external != "" {
			role += "+" + external
		}
		by := cmp.Or(r.FormValue("WebIdentityToken"), signerOf(r))
		return http.StatusOK, fmt.Sprintf(asXML, action, html.EscapeString(role+"<"+by))
	case r.URL.Path == "/federation/credentials":
		return http.StatusOK, fmt.Sprintf(`{"roleCredentials": {"accessKeyId": "%s<sso",
			"secretAccessKey": "s", "sessionToken": "t", "expiration": 4102444800000}}`,
			r.FormValue("role_name"))
	case r.URL.Path == "/container":
		return http.StatusOK, fmt.Sprintf(asJSON, "container")
	case r.URL.Path == "/empty":
		return http.StatusOK, fmt.Sprintf(asJSON, "")
	case r.URL.Path == "/latest/api/token", r.URL.Path == roles:
		return http.StatusOK, "name"
	case r.URL.Path == roles+"name":
		return http.StatusOK, fmt.Sprintf(asJSON, "machine")
	}
	return http.StatusNotFound, ""
}
