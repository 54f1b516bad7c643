package tlsfiles

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"math/big"
	"os"
)

// blocks returns the PEM blocks of one kind. An incomplete block is an error: the file may be in
// the middle of being written.
func blocks(b []byte, kind string) (out [][]byte, err error) {
	begun := 0
	for line := range bytes.Lines(b) {
		if bytes.HasPrefix(line, []byte("-----BEGIN "+kind+"-----")) {
			begun++
		}
	}
	for {
		var block *pem.Block
		if block, b = pem.Decode(b); block == nil {
			break
		}
		if block.Type == kind {
			out = append(out, block.Bytes)
		}
	}
	if len(out) < begun {
		return nil, fmt.Errorf("%d blocks of %s begin, but only %d of them are complete", begun, kind,
			len(out))
	}
	return out, nil
}

// readCRL returns the serial numbers in all revocation lists of a file, in PEM or DER form. As in
// etcd, a list counts for the certificates of every CA.
func readCRL(name string) (map[string]bool, error) {
	b, err := os.ReadFile(name)
	if err != nil {
		return nil, err
	}
	lists, err := blocks(cleanPEM(b), "X509 CRL")
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	if len(lists) == 0 {
		lists = [][]byte{b}
	}
	revoked := map[string]bool{}
	for _, der := range lists {
		serials, err := revokedSerials(der)
		if err != nil {
			return nil, fmt.Errorf("%s is not a list of revoked certificates: %w", name, err)
		}
		for _, serial := range serials {
			revoked[serial.String()] = true
		}
	}
	return revoked, nil
}

// revokedSerials also reads a list of version 1, which "openssl ca -gencrl" writes without a
// crlnumber.
func revokedSerials(der []byte) (serials []*big.Int, err error) {
	list, err := x509.ParseRevocationList(der)
	if err == nil {
		for _, e := range list.RevokedCertificateEntries {
			serials = append(serials, e.SerialNumber)
		}
		return serials, nil
	}
	old, oldErr := x509.ParseDERCRL(der) //lint:ignore SA1019 no other parser reads version 1
	if oldErr != nil || old.TBSCertList.Version != 0 {
		return nil, err
	}
	for _, e := range old.TBSCertList.RevokedCertificates {
		serials = append(serials, e.SerialNumber)
	}
	return serials, nil
}
