package clusterdir

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/cairn-kv/cairn/internal/base/tlsfiles"
)

// MaxDays is the lifetime of a CA.
const MaxDays = 3650

// sign returns a certificate that is valid from now on, also on a machine whose clock is behind.
func (d *Dir) sign(c x509.Certificate, ca tls.Certificate) (*x509.Certificate, error) {
	c.SerialNumber = nil // a random one
	c.NotBefore, c.NotAfter = d.Now.AddDate(0, 0, -1), d.Expiry()
	if c.IsCA {
		c.NotAfter = d.Now.AddDate(0, 0, MaxDays)
	}
	der, err := x509.CreateCertificate(rand.Reader, &c, ca.Leaf, c.PublicKey, ca.PrivateKey)
	if err != nil {
		return nil, err
	}
	return x509.ParseCertificate(der)
}

// Expiry is when the certificates of this command end.
func (d *Dir) Expiry() time.Time { return d.Now.AddDate(0, 0, d.Days) }

// issue adds path.crt and path.key to out. A CA signs itself, and is stored in ca.
func (d *Dir) issue(out files, path string, c x509.Certificate, ca *tls.Certificate) error {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return err
	}
	c.PublicKey = key.Public()
	if c.IsCA {
		*ca = tls.Certificate{Leaf: &c, PrivateKey: key}
	} else if ca.Leaf.NotAfter.Before(d.Expiry().Truncate(time.Second)) {
		return errors.New(`the CA would expire before the certificate: lower --days, ` +
			`or run "cairn cluster renew" first`)
	}
	signed, err := d.sign(c, *ca)
	if err != nil {
		return err
	}
	if c.IsCA {
		ca.Leaf = signed
	}
	der, err := x509.MarshalPKCS8PrivateKey(key)
	out[path+".key"] = pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})
	out[path+".crt"] = encode(signed)
	return err
}

func encode(c *x509.Certificate) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Raw})
}

func authority(name string) x509.Certificate {
	return x509.Certificate{
		Subject: pkix.Name{CommonName: name + " " + rand.Text()[:8]},
		IsCA:    true, BasicConstraintsValid: true, MaxPathLenZero: true,
		KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageCRLSign,
	}
}

func leaf(name string, usage ...x509.ExtKeyUsage) x509.Certificate {
	return x509.Certificate{Subject: pkix.Name{CommonName: name}, BasicConstraintsValid: true,
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: usage}
}

func withHosts(c x509.Certificate, hosts ...string) x509.Certificate {
	c.IPAddresses, c.DNSNames = nil, nil
	slices.Sort(hosts)
	for _, host := range slices.Compact(hosts) {
		if ip := net.ParseIP(host); ip != nil {
			c.IPAddresses = append(c.IPAddresses, ip)
		} else {
			c.DNSNames = append(c.DNSNames, host)
		}
	}
	return c
}

// Certificates returns the paths of all certificates inside of the directory, but for those of
// DeletedClients.
func (d *Dir) Certificates() []string {
	// Glob fails only for an invalid pattern.
	names, _ := fs.Glob(os.DirFS(d.root), "*/*.crt")
	clients, _ := fs.Glob(os.DirFS(d.root), clientsFolder+"/*/*.crt")
	return append(names, slices.DeleteFunc(clients, func(name string) bool {
		return slices.Contains(d.DeletedClients, filepath.Base(filepath.Dir(name)))
	})...)
}

// readCertificates returns them by their absolute paths.
func (d *Dir) readCertificates() (map[string][]*x509.Certificate, error) {
	all := map[string][]*x509.Certificate{}
	for _, name := range d.Certificates() {
		certs, err := tlsfiles.ReadCertificates(d.Path(name))
		if err != nil {
			return nil, fmt.Errorf("%w. Copy %s back from its machine", err, name)
		}
		all[d.Path(name)] = certs
	}
	return all, nil
}

// daysFor returns the lifetime of the certificate that replaces c.
func (d *Dir) daysFor(path string, c *x509.Certificate, usual int) int {
	ofClient := filepath.Dir(filepath.Dir(path)) == d.Path(clientsFolder)
	if !d.KeepShortClients || !ofClient || c.Subject.CommonName == Admin {
		return usual
	}
	had := int(c.NotAfter.Sub(c.NotBefore).Hours()/24) - 1 // sign begins a day early
	return max(1, min(usual, had))
}

// Renew signs all certificates again, also those of the CAs. Keys stay, and so do names, unless a
// member moves. So old and new certificates accept each other, and no program can read a
// certificate that does not match its key. Then Expiry is the first end.
func (d *Dir) Renew() ([]Move, error) {
	all, err := d.readCertificates()
	if err != nil {
		return nil, err
	}
	moves := d.findMoves()
	for _, m := range moves {
		for path, hosts := range m.hosts {
			*all[path][0] = withHosts(*all[path][0], hosts...)
		}
	}
	out := files{}
	byKey := map[string][]byte{} // the copies of a CA stay equal
	usual, shortest := d.Days, d.Days
	for path, old := range all {
		for _, c := range old {
			key := string(c.RawSubjectPublicKeyInfo) + string(c.RawSubject)
			d.Days = d.daysFor(path, c, usual)
			shortest = min(shortest, d.Days)
			if byKey[key] == nil || !c.IsCA {
				if byKey[key], err = d.renew(c); err != nil {
					return nil, fmt.Errorf("%s: %w", path, err)
				}
			}
			out[path] = append(out[path], byKey[key]...)
		}
	}
	d.Days = shortest
	// The certificates come last: after an interruption, they still show who moves.
	if err := d.writeMoves(moves); err != nil {
		return nil, err
	}
	admin, err := os.ReadFile(d.Path(AdminSettings))
	if err == nil { // the certificates need no such file
		if err := d.updateClientEnvs(out, admin, false); err != nil {
			return nil, err
		}
	}
	return moves, out.replace()
}

func (d *Dir) renew(c *x509.Certificate) ([]byte, error) {
	name, err := d.issuerOf(c)
	if err != nil {
		return nil, err
	}
	if sameKey(c, d.idleCAs[name]) {
		return encode(c), nil
	}
	signed, err := d.sign(*c, *d.signer(name))
	if err != nil {
		return nil, err
	}
	return encode(signed), nil
}
