package tlsfiles

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/asn1"
	"encoding/pem"
	"fmt"
	"strings"

	"github.com/cairn-kv/cairn/internal/base/textfile"
)

// ReadPEM returns the text of a PEM file in the form that encoding/pem needs.
func ReadPEM(name string) ([]byte, error) {
	b, err := readFile(name)
	if err != nil {
		return nil, err
	}
	var der asn1.RawValue
	if rest, err := asn1.Unmarshal(b, &der); err == nil && len(rest) == 0 &&
		der.Tag == asn1.TagSequence && !bytes.Contains(b, []byte("-----BEGIN ")) {
		return nil, fmt.Errorf("%s is binary (DER or PKCS #12), not PEM: convert it with "+
			"\"openssl x509 -inform DER\", \"openssl pkey -inform DER\" or \"openssl pkcs12\"", name)
	}
	return cleanPEM(b), nil
}

// cleanPEM removes what editors add. Files that were joined can have a byte order mark in the
// middle, or lack the line end between two blocks.
func cleanPEM(b []byte) []byte {
	text := strings.NewReplacer("\ufeff", "", "\r\n", "\n", "\r", "\n").
		Replace(string(textfile.Decode(b)))
	return []byte(strings.ReplaceAll(text, "----------BEGIN ", "-----\n-----BEGIN "))
}

// ReadKey is ReadPEM for a key. It leaves out the parameters that "openssl ecparam" writes first.
func ReadKey(name string) ([]byte, error) {
	text, err := ReadPEM(name)
	if err != nil {
		return nil, err
	}
	if block, rest := pem.Decode(text); block != nil && block.Type == "EC PARAMETERS" {
		text = rest
	}
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if block.Type == "ENCRYPTED PRIVATE KEY" || block.Headers["DEK-Info"] != "" {
			return nil, fmt.Errorf("the key in %s is encrypted: remove its password with "+
				"\"openssl pkey\"", name)
		}
		if strings.HasSuffix(block.Type, " KEY") {
			break // only the first key is used
		}
	}
	return text, nil
}

// LoadPair reads a certificate, its chain and its key. Its errors name the files.
func LoadPair(certFile, keyFile string) (pair tls.Certificate, err error) {
	chain, err := ReadPEM(certFile)
	if err != nil {
		return pair, err
	}
	key, err := ReadKey(keyFile)
	if err != nil {
		return pair, err
	}
	if pair, err = tls.X509KeyPair(chain, key); err == nil {
		return pair, nil
	}
	for block, rest := pem.Decode(chain); block != nil; block, rest = pem.Decode(rest) {
		if _, other := tls.X509KeyPair(rest, key); other == nil {
			return pair, fmt.Errorf("%w: the chain in %s is in the wrong order: put the "+
				"certificate of the key %s first", err, certFile, keyFile)
		}
	}
	return pair, fmt.Errorf("%w (certificate %s, key %s)", err, certFile, keyFile)
}

// ReadCertificates returns all certificates of a file. One invalid certificate makes the whole file
// invalid. As in etcd, a certificate also counts under another label, such as TRUSTED CERTIFICATE.
func ReadCertificates(name string) (all []*x509.Certificate, err error) {
	text, err := ReadPEM(name)
	if err != nil {
		return nil, err
	}
	if _, err := blocks(text, "CERTIFICATE"); err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	instead := ""
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		cert, err := x509.ParseCertificate(block.Bytes)
		switch {
		case err == nil:
			all = append(all, cert)
		case block.Type == "CERTIFICATE":
			return nil, fmt.Errorf("%s: %w", name, err)
		case block.Type == "TRUSTED CERTIFICATE":
			instead = ": it has trust settings: remove them with \"openssl x509\""
		default:
			instead = ": it has a block " + block.Type
		}
	}
	if len(all) == 0 {
		return nil, fmt.Errorf("no certificate found in %s%s", name, instead)
	}
	return all, nil
}
