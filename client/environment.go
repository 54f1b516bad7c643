package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
)

// ConnectFromEnv is Connect with the variables of client.env, which the commands read, too:
// ETCDCTL_ENDPOINTS, ETCDCTL_CACERT, ETCDCTL_CERT and ETCDCTL_KEY. It also takes ETCDCTL_USER with
// ETCDCTL_PASSWORD, or ETCDCTL_AUTH_JWT_TOKEN. ETCDCTL_INSECURE_TRANSPORT and
// ETCDCTL_INSECURE_SKIP_TLS_VERIFY have the meaning that they have for the commands.
func ConnectFromEnv(ctx context.Context) (*Client, error) {
	cfg, err := configFromEnv(os.Getenv)
	if err != nil {
		return nil, fmt.Errorf("connect with the ETCDCTL_ variables: %w", err)
	}
	return connect(ctx, *cfg)
}

func configFromEnv(env func(string) string) (*Config, error) {
	endpoints := env("ETCDCTL_ENDPOINTS")
	if strings.TrimSpace(endpoints) == "" { // a server on this machine may be of another cluster
		return nil, errors.New("ETCDCTL_ENDPOINTS is not set: load the file client.env")
	}
	if env("CAIRN_SPARES_OF") == endpoints { // a spare may have become the only member that runs
		endpoints += "," + env("CAIRN_SPARES")
	}
	login, err := loginFromEnv(env)
	if err != nil {
		return nil, err
	}
	secure, err := securityFromEnv(env)
	if err != nil {
		return nil, err
	}
	return NewClientConfig(&ConfigSpec{
		Endpoints: strings.Fields(strings.ReplaceAll(endpoints, ",", " ")),
		Secure:    secure, Auth: login,
	}, nil)
}

// loginFromEnv refuses half of a login, with which New would connect without the user.
func loginFromEnv(env func(string) string) (*AuthConfig, error) {
	if token := env("ETCDCTL_AUTH_JWT_TOKEN"); token != "" {
		return &AuthConfig{Token: token}, nil
	}
	user, password := env("ETCDCTL_USER"), env("ETCDCTL_PASSWORD")
	if password == "" {
		user, password, _ = strings.Cut(user, ":")
	}
	switch {
	case user != "" && password == "":
		return nil, errors.New("ETCDCTL_USER has no password: set ETCDCTL_PASSWORD")
	case user == "" && password != "":
		return nil, errors.New("the password has no user: set ETCDCTL_USER to a name")
	}
	return &AuthConfig{Username: user, Password: password}, nil
}

func securityFromEnv(env func(string) string) (_ *SecureConfig, err error) {
	s := &SecureConfig{Cacert: env("ETCDCTL_CACERT"), Cert: env("ETCDCTL_CERT"),
		Key: env("ETCDCTL_KEY")}
	s.InsecureTransport, err = strconv.ParseBool(cmp.Or(env("ETCDCTL_INSECURE_TRANSPORT"), "true"))
	if err != nil {
		return nil, errors.New("ETCDCTL_INSECURE_TRANSPORT must be true or false")
	}
	skip := cmp.Or(env("ETCDCTL_INSECURE_SKIP_TLS_VERIFY"), "false")
	if s.InsecureSkipVerify, err = strconv.ParseBool(skip); err != nil {
		return nil, errors.New("ETCDCTL_INSECURE_SKIP_TLS_VERIFY must be true or false")
	}
	return s, nil
}
