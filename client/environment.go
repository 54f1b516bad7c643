package client

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
)

// ConnectFromEnv is Connect with the variables of client.env, which the commands read, too:
// ETCDCTL_ENDPOINTS, ETCDCTL_CACERT, ETCDCTL_CERT and ETCDCTL_KEY. It also takes ETCDCTL_USER with
// ETCDCTL_PASSWORD, or ETCDCTL_AUTH_JWT_TOKEN.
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
	login := &AuthConfig{Token: env("ETCDCTL_AUTH_JWT_TOKEN")}
	if user := env("ETCDCTL_USER"); user != "" && login.Token == "" {
		login.Username, login.Password = user, env("ETCDCTL_PASSWORD")
		hasPassword := login.Password != ""
		if !hasPassword {
			login.Username, login.Password, hasPassword = strings.Cut(user, ":")
		}
		if !hasPassword {
			return nil, errors.New("ETCDCTL_USER has no password: set ETCDCTL_PASSWORD")
		}
	}
	return NewClientConfig(&ConfigSpec{
		Endpoints: strings.Fields(strings.ReplaceAll(endpoints, ",", " ")),
		Secure: &SecureConfig{Cacert: env("ETCDCTL_CACERT"), Cert: env("ETCDCTL_CERT"),
			Key: env("ETCDCTL_KEY"), InsecureTransport: true},
		Auth: login,
	}, nil)
}
