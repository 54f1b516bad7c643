package main

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/cairn-kv/cairn/internal/base/logging"
	"github.com/cairn-kv/cairn/internal/base/terminal"
	"github.com/cairn-kv/cairn/internal/base/words"
)

// greet tells a person at a terminal how to talk to the member. Anything else that reads
// standard output, such as systemd, Docker or a log shipper, gets nothing there.
func greet(p process) {
	if terminal.Is(os.Stdout) {
		var text strings.Builder
		p.greet(&text)
		logging.Tell(os.Stdout, text.String())
	}
}

func (p proxy) greet(out io.Writer) {
	fmt.Fprintf(out, "\ncairn forwards requests to the cluster on %s\n", p.URL())
	fmt.Fprintf(out, "  members   %s\n",
		curl(words.LocalShell, p.URL()+"/v2/config/local/proxy", ""))
}

func (s server) greet(out io.Writer) {
	url, own := s.URL(), s.OwnCertificate()
	options := trust(url, own)
	if url != "http://127.0.0.1:2379" {
		options += "--endpoints " + words.LocalShell.Path(url) + " "
	}
	self := callAgain(os.Args[0])
	fmt.Fprintf(out, "\ncairn is ready on %s. Its data is in %s.\nTry it in a second terminal:\n", url, s.DataDir())
	fmt.Fprintf(out, "  %[1]s put %[2]sgreeting hello\n  %[1]s get %[2]sgreeting\n  %[3]s\n",
		self, options, curl(words.LocalShell, url+"/health", own))
	if console := s.ConsoleURL(); strings.HasPrefix(console, "http") { // and not on a Unix socket
		fmt.Fprintf(out, "Or open %s in a browser.\n", console)
	}
}

// callAgain is what a person types to run this program again. The file that "go run" makes has a
// long name and may be gone soon.
func callAgain(arg0 string) string {
	if strings.Contains(arg0, "go-build") {
		if _, err := os.Stat(filepath.Join("cmd", "cairn", "main.go")); err == nil {
			return "go run ./cmd/cairn"
		}
	}
	return words.LocalShell.Program(arg0)
}

// curl returns the command that reads a URL of the member. own is as for trust.
func curl(sh words.Shell, url, own string) string {
	program := "curl "
	if sh == words.Windows {
		program = "curl.exe " // in PowerShell 5, curl is another command
	}
	return program + trust(url, own) + sh.Path(url)
}

// trust is the option that clients of an https URL need; own is the certificate that the server
// has made itself, if any.
func trust(url, own string) string {
	if strings.HasPrefix(url, "https:") || strings.HasPrefix(url, "unixs:") {
		return "--cacert " + words.LocalShell.Path(cmp.Or(own, "CA.pem")) + " "
	}
	return ""
}
