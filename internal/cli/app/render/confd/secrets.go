package confd

import (
	"compress/gzip"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"text/template"

	"github.com/ProtonMail/go-crypto/openpgp"
)

// largestSecret bounds what a compressed value may become.
const largestSecret = 16 << 20

// keyring decrypts the values of the tool crypt: gzip, then OpenPGP, then base64.
type keyring openpgp.EntityList

func loadKeyring(file string) (keyring, error) {
	if file == "" {
		return nil, nil
	}
	f, err := os.Open(file)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }()
	entities, err := openpgp.ReadArmoredKeyRing(f)
	return keyring(entities), err
}

// UsesKeyring reports whether the template may decrypt values with secret_keyring.
func (r *Resource) UsesKeyring() bool {
	if r.keyring == nil {
		return false
	}
	text, err := os.ReadFile(r.src)
	return err != nil || strings.Contains(string(text), "cget")
}

// functions returns the twins of get, gets, getv and getvs that decrypt.
func (k keyring) functions(keys *keySet) template.FuncMap {
	cget := func(key string) (Pair, error) {
		p, err := keys.get(key)
		if err == nil {
			p.Value, err = k.decrypt(p.Value)
		}
		return p, err
	}
	return template.FuncMap{
		"cget": cget,
		"cgetv": func(key string) (string, error) {
			p, err := cget(key)
			return p.Value, err
		},
		"cgets": func(pattern string) (Pairs, error) {
			pairs, err := keys.gets(pattern)
			for i := 0; i < len(pairs) && err == nil; i++ {
				pairs[i].Value, err = k.decrypt(pairs[i].Value)
			}
			return pairs, err
		},
		"cgetvs": func(pattern string) ([]string, error) {
			values, err := keys.getvs(pattern)
			for i := 0; i < len(values) && err == nil; i++ {
				values[i], err = k.decrypt(values[i])
			}
			return values, err
		},
	}
}

func (k keyring) decrypt(value string) (string, error) {
	if k == nil {
		return "", errors.New("name the file of the private key as secret_keyring in confd.toml")
	}
	encrypted := base64.NewDecoder(base64.StdEncoding, strings.NewReader(value))
	message, err := openpgp.ReadMessage(encrypted, openpgp.EntityList(k), nil, nil)
	if err != nil {
		return "", fmt.Errorf("decrypt the value: %w", err)
	}
	unpacked, err := gzip.NewReader(message.UnverifiedBody)
	if err != nil {
		return "", fmt.Errorf("unpack the value: %w", err)
	}
	plain, err := io.ReadAll(io.LimitReader(unpacked, largestSecret+1))
	if len(plain) > largestSecret {
		return "", fmt.Errorf("the value has more than %d MiB", largestSecret>>20)
	}
	return string(plain), err
}
