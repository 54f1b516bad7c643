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
	file    string
	profile string
	config  string      // the path of Amazon's other file, or "" if that does not count
	process processKeys // the last result of credential_process, if the profile has one
}

// readCredentialsFile returns nil if there is no file, or if it has no keys for the profile. A file
// that cannot be used is an error, because the role of the machine is somebody else.
func readCredentialsFile() (*credentials.Credentials, error) {
	p := &profileProvider{file: fileOfAmazon("SHARED_CREDENTIALS_FILE", "credentials"),
		profile: cmp.Or(env("PROFILE"), "default")}
	if env("PROFILE") != "" { // or a file of the home could replace the role of a machine unasked
		p.config = fileOfAmazon("CONFIG_FILE", "config")
	}
	c := credentials.New(p)
	_, err := c.GetWithContext(nil)
	if errors.Is(err, errNoKeys) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return c, nil
}

func fileOfAmazon(variable, name string) string {
	if home, err := os.UserHomeDir(); env(variable) == "" && err == nil {
		return filepath.Join(home, ".aws", name)
	}
	return env(variable)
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
		return keys, fmt.Errorf("cannot use the profile %q of AWS: %w", p.profile, err)
	}
	keys.SignerType = credentials.SignatureV4
	return keys, nil
}

func (p *profileProvider) retrieve() (none credentials.Value, err error) {
	p.process = processKeys{}
	found, err := readSection(p.file, p.profile)
	if err == nil && found == (profileSection{}) {
		found, err = p.readConfig()
	}
	switch {
	case err != nil:
		return none, err
	case found.command != "":
		// Amazon's tools prefer the keys of the profile. But releases of cairn have ignored them
		// beside a command, so a working member may have revoked ones there.
		p.process, err = runCredentialProcess(found.command)
		return p.process.value, err
	case found.keys.AccessKeyID != "" && found.keys.SecretAccessKey != "":
		return found.keys, nil
	case found.keys.AccessKeyID != "":
		return none, fmt.Errorf("%s has aws_access_key_id: add aws_secret_access_key", p.file)
	}
	return none, errNoKeys
}

// readConfig takes only the command from the file in which Amazon's manual puts it.
func (p *profileProvider) readConfig() (profileSection, error) {
	name := "profile " + p.profile
	if p.profile == "default" {
		name = p.profile
	}
	found, err := readSection(p.config, name)
	if found.assumesRole { // the keys of the command would be those of somebody else
		return profileSection{}, err
	}
	return profileSection{command: found.command}, err
}

// profileSection is what one file says about a profile.
type profileSection struct {
	keys        credentials.Value
	command     string // of credential_process
	assumesRole bool
}

// readSection takes a missing file for an empty one.
func readSection(file, name string) (found profileSection, _ error) {
	if _, err := os.Stat(file); err != nil {
		return found, nil // this also fails for a service that may not enter its home
	}
	text, err := os.ReadFile(file)
	if err != nil {
		return found, fmt.Errorf("%w: correct the file, or remove it", err)
	}
	plain, plainErr := ini.LoadSources(ini.LoadOptions{InsensitiveKeys: true}, text)
	// A command keeps its quotes, and "#" between them is no comment.
	raw, rawErr := ini.LoadSources(ini.LoadOptions{InsensitiveKeys: true,
		PreserveSurroundedQuote: true, IgnoreInlineComment: true}, text)
	if plainErr != nil || rawErr != nil { // these errors may quote a secret
		return found, fmt.Errorf("%s: a line is malformed: correct the file, or remove it", file)
	}

	section := plain.Section(name)
	found.keys.AccessKeyID = section.Key("aws_access_key_id").String()
	found.keys.SecretAccessKey = section.Key("aws_secret_access_key").String()
	found.keys.SessionToken = section.Key("aws_session_token").String()
	found.command = raw.Section(name).Key("credential_process").Value()
	found.assumesRole = section.HasKey("role_arn")
	return found, nil
}
