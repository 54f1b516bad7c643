package client

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"time"

	"go.uber.org/zap"

	"github.com/cairn-kv/cairn/internal/base/tlsfiles"
)

// ConfigSpec is a configuration as users write it, in flags or in a file. NewClientConfig makes a
// Config of it.
type ConfigSpec struct {
	Endpoints []string `json:"endpoints"`
	// RequestTimeout is for the program itself. The client does not use it.
	RequestTimeout     time.Duration `json:"request-timeout"`
	DialTimeout        time.Duration `json:"dial-timeout"`
	KeepAliveTime      time.Duration `json:"keepalive-time"`
	KeepAliveTimeout   time.Duration `json:"keepalive-timeout"`
	MaxCallSendMsgSize int           `json:"max-request-bytes"`
	MaxCallRecvMsgSize int           `json:"max-recv-bytes"`
	Secure             *SecureConfig `json:"secure"`
	Auth               *AuthConfig   `json:"auth"`
}

// SecureConfig says which files TLS uses. Cert and Key go together.
type SecureConfig struct {
	Cert       string `json:"cert"`
	Key        string `json:"key"`
	Cacert     string `json:"cacert"`
	ServerName string `json:"server-name"`

	// InsecureTransport connects without TLS, unless a field above is set.
	InsecureTransport bool `json:"insecure-transport"`
	// InsecureSkipVerify accepts any certificate of a server.
	InsecureSkipVerify bool `json:"insecure-skip-tls-verify"`
}

// AuthConfig has either a user and a password, or a token.
type AuthConfig struct {
	Username string `json:"username"`
	Password string `json:"password"`
	Token    string `json:"token"`
}

// Empty reports whether there are no credentials.
func (cfg AuthConfig) Empty() bool { return cfg == AuthConfig{} }

// Clone returns an independent copy.
func (cs *ConfigSpec) Clone() *ConfigSpec {
	if cs == nil {
		return nil
	}
	c := *cs
	c.Endpoints = slices.Clone(cs.Endpoints)
	if cs.Secure != nil {
		c.Secure = new(*cs.Secure)
	}
	if cs.Auth != nil {
		c.Auth = new(*cs.Auth)
	}
	return &c
}

// NewClientConfig returns the Config for a ConfigSpec. It reads the files of TLS.
func NewClientConfig(spec *ConfigSpec, lg *zap.Logger) (*Config, error) {
	cfg := &Config{
		Endpoints:            slices.Clone(spec.Endpoints),
		DialTimeout:          spec.DialTimeout,
		DialKeepAliveTime:    spec.KeepAliveTime,
		DialKeepAliveTimeout: spec.KeepAliveTimeout,
		MaxCallSendMsgSize:   spec.MaxCallSendMsgSize,
		MaxCallRecvMsgSize:   spec.MaxCallRecvMsgSize,
		Logger:               lg,
	}
	if spec.Secure != nil {
		var err error
		if cfg.TLS, err = spec.Secure.config(); err != nil {
			return nil, err
		}
	}
	if spec.Auth != nil {
		cfg.Username, cfg.Password = spec.Auth.Username, spec.Auth.Password
		cfg.Token = spec.Auth.Token
	}
	return cfg, nil
}

// config returns nil for a connection without TLS. The files are read again for each connection,
// so that a new certificate or CA needs no restart.
func (s *SecureConfig) config() (*tls.Config, error) {
	if s.Cert+s.Key+s.Cacert+s.ServerName == "" && s.InsecureTransport && !s.InsecureSkipVerify {
		return nil, nil
	}
	cfg := &tls.Config{MinVersion: tls.VersionTLS12, ServerName: s.ServerName,
		InsecureSkipVerify: s.InsecureSkipVerify}
	if (s.Cert == "") != (s.Key == "") {
		return nil, fmt.Errorf("etcdclient: a certificate needs its key, and a key needs its "+
			"certificate: cert %q, key %q", s.Cert, s.Key)
	}
	if s.Cert != "" {
		read := func() (*tls.Certificate, error) {
			pair, err := tlsfiles.LoadPair(s.Cert, s.Key)
			return &pair, err
		}
		if _, err := read(); err != nil {
			return nil, err
		}
		cfg.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			return read()
		}
	}
	if s.Cacert == "" {
		return cfg, nil
	}
	file := s.Cacert
	var err error
	cfg.RootCAs, err = tlsfiles.FollowCAFile(file, func() (*x509.CertPool, error) {
		pem, err := tlsfiles.ReadPEM(file)
		if err != nil {
			return nil, err
		}
		cas := x509.NewCertPool()
		pem = bytes.ReplaceAll(pem, []byte(" TRUSTED CERTIFICATE-"), []byte(" CERTIFICATE-"))
		if !cas.AppendCertsFromPEM(pem) {
			return nil, errors.New("etcdclient: no certificate in " + file)
		}
		return cas, nil
	})
	return cfg, err
}
