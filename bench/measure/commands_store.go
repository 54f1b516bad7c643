package measure

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	encryption "filippo.io/age"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/programs/roster"
)

const (
	filesInFolder = 20
	secretText    = "correct horse"
)

// authorsStore has the number of each thing that the commands for applications read.
type authorsStore struct {
	files     int
	instances int
	secrets   int
	keys      int
}

// fill gives a server the keys, and its folder the files.
func (a authorsStore) fill(ctx context.Context, s *subject) error {
	c, err := client.Connect(ctx, s.Addr)
	if err != nil {
		return err
	}
	defer func() { _ = c.Close() }()
	//lint:ignore SA1019 most users have such keys, from an age-keygen before version 1.4
	identity, err := encryption.GenerateX25519Identity()
	if err != nil {
		return err
	}
	files := map[string]string{
		"age.key":             identity.String(),
		"conf.d/targets.toml": "[template]\nsrc = 'targets'\ndest = 'targets.yml'\n",
		"templates/targets":   "{{range services}}{{range .Instances}}- {{.Address}}\n{{end}}{{end}}",
	}
	puts, err := a.instancePuts(ctx, c)
	if err != nil {
		return err
	}
	for i := range a.files {
		name := fmt.Sprintf("files/%d/%d.yaml", i/filesInFolder, i)
		files[name] = fmt.Sprintf("token: %x\n", halfRandom(valueSize/2, i))
		puts = append(puts, client.OpPut(name, files[name]))
	}
	for i := range a.secrets {
		secret, err := encrypted(secretText, identity.Recipient())
		if err != nil {
			return err
		}
		puts = append(puts, client.OpPut(fmt.Sprint("secrets/password_", i), secret))
	}
	for i := range a.keys {
		value := fmt.Sprintf("%x", halfRandom(valueSize/2, i))
		puts = append(puts, client.OpPut(fmt.Sprint("keys/", i), value),
			client.OpPut(fmt.Sprint("gone/", i), value))
	}
	for part := range slices.Chunk(puts, s.plan.Batch) {
		if _, err := c.Txn(ctx).Then(part...).Commit(); err != nil {
			return err
		}
	}
	if _, err := c.Delete(ctx, "gone/", client.WithPrefix()); err != nil {
		return err
	}
	return writeFiles(s.Dir, files)
}

// instancePuts returns the keys that "cairn run --service" has for healthy instances.
func (a authorsStore) instancePuts(ctx context.Context, c *client.Client) ([]client.Op, error) {
	var puts []client.Op
	for i := range a.instances {
		lease, err := c.Grant(ctx, int64(time.Hour.Seconds()))
		if err != nil {
			return nil, err
		}
		service := fmt.Sprint("web", i/instancesPerService)
		addr := fmt.Sprintf("10.0.%d.%d:80", i/200, i%200)
		record := roster.Record{Machine: fmt.Sprint("host-", i), Process: fmt.Sprint(i), Serial: 1,
			Phase: roster.Serving, Since: time.Now(), Ready: true}
		leased := client.WithLease(lease.ID)
		puts = append(puts,
			client.OpPut(service+"/"+addr, fmt.Sprintf(`{"Op":0,"Addr":%q}`, addr), leased),
			client.OpPut(roster.Prefix(service)+addr, record.Encode(), leased),
			client.OpPut(roster.Prefix(service)+addr+"/alive", "", leased))
	}
	return puts, nil
}

func encrypted(text string, to encryption.Recipient) (string, error) {
	var out bytes.Buffer
	w, err := encryption.Encrypt(&out, to)
	if err != nil {
		return "", err
	}
	_, err = io.WriteString(w, text)
	err = errors.Join(err, w.Close())
	return out.String(), err
}

func writeFiles(dir string, files map[string]string) (err error) {
	for name, text := range files {
		name = filepath.Join(dir, name)
		err = errors.Join(err, os.MkdirAll(filepath.Dir(name), 0o700),
			os.WriteFile(name, []byte(text), 0o600))
	}
	syscall.Sync() // otherwise the first sync of a measurement would include these files
	return err
}
