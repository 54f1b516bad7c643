// Package yaml reads the configuration of a client from a file.
package yaml

import (
	"crypto/tls"
	"fmt"
	"log/slog"
	"os"

	"github.com/cairn-kv/cairn/client"
)

// file has the keys of a file: those of client.Config, and the files of TLS.
type file struct {
	client.Config

	InsecureTransport     bool   `json:"insecure-transport"`
	InsecureSkipTLSVerify bool   `json:"insecure-skip-tls-verify"`
	CertFile              string `json:"cert-file"`
	KeyFile               string `json:"key-file"`
	TrustedCAFile         string `json:"trusted-ca-file"`
}

// NewConfig reads a file. The client uses TLS, unless the file has "insecure-transport: true".
func NewConfig(path string) (*client.Config, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	var f file
	if err := parse(text, &f); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	if f.InsecureTransport {
		return &f.Config, nil
	}
	if (f.CertFile == "") != (f.KeyFile == "") {
		slog.Warn("the client shows no certificate: set both cert-file and key-file", "file", path)
		f.CertFile, f.KeyFile = "", ""
	}
	secure, err := client.NewClientConfig(&client.ConfigSpec{Secure: &client.SecureConfig{
		Cert: f.CertFile, Key: f.KeyFile, Cacert: f.TrustedCAFile,
		InsecureSkipVerify: f.InsecureSkipTLSVerify}}, nil)
	if err != nil {
		return nil, err
	}
	f.TLS = secure.TLS
	// A connection reads the files again. This copy is for programs that look at the certificate.
	if read := f.TLS.GetClientCertificate; read != nil {
		pair, err := read(nil)
		if err != nil {
			return nil, err
		}
		f.TLS.Certificates = []tls.Certificate{*pair}
	}
	return &f.Config, nil
}
