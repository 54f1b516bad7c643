package s3

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/minio/minio-go/v7/pkg/credentials"
	"gopkg.in/ini.v1"
)

// errNoKeys says that the credentials file is missing, or has nothing for the profile.
var errNoKeys = errors.New("the profile has no keys")

// profileProvider gives the keys of a profile in Amazon's credentials file. The provider of the
// library overlooks names in capitals, and splits the command of credential_process at each space.
type profileProvider struct {
	file, profile string
	process       processKeys // the last result of credential_process, if the profile has one
}

// readCredentialsFile returns nil if there is no file, or if it has no keys for the profile. A file
// that cannot be used is an error, because the role of the machine is somebody else.
func readCredentialsFile() (*credentials.Credentials, error) {
	file := env("SHARED_CREDENTIALS_FILE")
	if home, err := os.UserHomeDir(); file == "" && err == nil {
		file = filepath.Join(home, ".aws", "credentials")
	}
	c := credentials.New(&profileProvider{file: file, profile: cmp.Or(env("PROFILE"), "default")})
	_, err := c.GetWithContext(nil)
	if errors.Is(err, errNoKeys) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return c, nil
}

// IsExpired is always true for keys that stand in the file, so that new ones need no restart.
func (p *profileProvider) IsExpired() bool { return !p.process.areFresh() }

func (p *profileProvider) Retrieve() (credentials.Value, error) {
	return p.RetrieveWithCredContext(nil)
}

func (p *profileProvider) RetrieveWithCredContext(
	*credentials.CredContext,
) (credentials.Value, error) {
	keys, err := p.retrieve()
	if err != nil {
		return keys, fmt.Errorf("cannot use the profile %q of %s: %w", p.profile, p.file, err)
	}
	keys.SignerType = credentials.SignatureV4
	return keys, nil
}

func (p *profileProvider) retrieve() (credentials.Value, error) {
	p.process = processKeys{}
	keys, command, err := readProfile(p.file, p.profile)
	switch {
	case err != nil:
		return keys, err
	case keys.AccessKeyID != "" && keys.SecretAccessKey != "":
		return keys, nil // Amazon's tools, too, prefer these to the command
	case command != "":
		p.process, err = runCredentialProcess(command)
		return p.process.value, err
	case keys.AccessKeyID != "":
		return keys, errors.New("it has aws_access_key_id: add aws_secret_access_key")
	}
	return keys, errNoKeys
}

// readProfile returns the keys and the credential_process of a section. A missing file has neither.
func readProfile(file, section string) (keys credentials.Value, command string, _ error) {
	if _, err := os.Stat(file); err != nil {
		return keys, "", nil // this also fails for a service that may not enter its home
	}
	text, err := os.ReadFile(file)
	if err != nil {
		return keys, "", fmt.Errorf("%w: correct the file, or remove it", err)
	}
	plain, plainErr := ini.LoadSources(ini.LoadOptions{InsensitiveKeys: true}, text)
	// A command keeps its quotes, and "#" between them is no comment.
	raw, rawErr := ini.LoadSources(ini.LoadOptions{InsensitiveKeys: true,
		PreserveSurroundedQuote: true, IgnoreInlineComment: true}, text)
	if plainErr != nil || rawErr != nil { // these errors may quote a secret
		return keys, "", errors.New("a line is malformed: correct the file, or remove it")
	}

	profile := plain.Section(section)
	keys.AccessKeyID = profile.Key("aws_access_key_id").String()
	keys.SecretAccessKey = profile.Key("aws_secret_access_key").String()
	keys.SessionToken = profile.Key("aws_session_token").String()
	return keys, raw.Section(section).Key("credential_process").Value(), nil
}
