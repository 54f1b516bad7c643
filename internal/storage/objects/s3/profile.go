package s3

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/aws/aws-sdk-go-v2/config"
)

// profile is what Amazon's SDK has read about one profile. The zero value is no profile.
type profile struct {
	name     string
	variable string // that has named the profile, or ""
	exists   bool
	settings config.SharedConfig
	files    profileFiles
}

// profileFiles are Amazon's two files.
type profileFiles struct {
	credentials profileFile
	config      profileFile
}

// profileFile has no text if the file is missing.
type profileFile struct {
	path string
	text string
}

// String names the profile for a message.
func (p *profile) String() string {
	if p.variable == "" {
		return fmt.Sprintf("the profile %q of AWS", p.name)
	}
	return fmt.Sprintf("the profile %q in %s", p.name, p.variable)
}

// loadProfile takes the profile that the variables name, or else the default one.
func loadProfile(ctx context.Context, variables *config.EnvConfig) (*profile, error) {
	p := &profile{name: cmp.Or(variables.SharedConfigProfile, config.DefaultSharedConfigProfile)}
	if env("PROFILE") != "" {
		p.variable = "AWS_PROFILE"
	} else if variables.SharedConfigProfile != "" {
		p.variable = "AWS_DEFAULT_PROFILE"
	}
	var err error
	if p.files, err = readProfileFiles(); err != nil {
		return nil, err
	}

	// "aws configure" puts quotes around a name with a space, in one file of the two. The SDK
	// takes them for a part of the name, and so it sees two profiles.
	for _, spelling := range []string{p.name, "'" + p.name + "'", `"` + p.name + `"`} {
		found, err := config.LoadSharedConfigProfile(ctx, spelling,
			func(o *config.LoadSharedConfigOptions) {
				o.CredentialsFiles = []string{p.files.credentials.path}
				o.ConfigFiles = []string{p.files.config.path}
			})
		missing, isMissing := errors.AsType[config.SharedConfigProfileNotExistError](err)
		switch {
		case isMissing && missing.Profile == spelling: // and not its source_profile
			continue
		case err != nil:
			return nil, fmt.Errorf("cannot use %s: %s: correct it in %s or %s", p,
				oneSpace(err.Error()), p.files.credentials.path, p.files.config.path)
		case !hasIdentity(&p.settings):
			p.exists, p.settings = true, found
		case hasIdentity(&found):
			return nil, fmt.Errorf("%s has credentials under two names: remove the quotes from "+
				"[profile %s] in %s", p, spelling, p.files.config.path)
		}
	}
	return p, nil
}

// origin returns the end of the chain of source_profile, which has the first keys.
func (p *profile) origin() *config.SharedConfig {
	s := &p.settings
	for s.Source != nil {
		s = s.Source
	}
	return s
}

// runsCommand reports whether the first keys come from a credential_process. The SDK prefers each
// other source in the same profile.
func (p *profile) runsCommand() bool {
	s := p.origin()
	return s.CredentialProcess != "" && !s.Credentials.HasKeys() && !hasLogin(s)
}

func readProfileFiles() (files profileFiles, err error) {
	files.credentials, err = readProfileFile("AWS_SHARED_CREDENTIALS_FILE",
		config.DefaultSharedCredentialsFilename())
	if err != nil {
		return files, err
	}
	files.config, err = readProfileFile("AWS_CONFIG_FILE", config.DefaultSharedConfigFilename())
	return files, err
}

// readProfileFile refuses a file that the SDK would take for an empty one.
func readProfileFile(variable, usualPath string) (profileFile, error) {
	named := os.Getenv(variable)
	file := profileFile{path: cmp.Or(named, usualPath)}
	if _, err := os.Stat(file.path); err != nil && named == "" {
		return file, nil // this also fails for a service that may not enter its home
	}
	text, err := os.ReadFile(file.path)
	if err != nil && named != "" {
		return file, fmt.Errorf("%s: %w: correct the variable, or unset it", variable, err)
	}
	if err != nil {
		return file, fmt.Errorf("%w: correct the file, or remove it", err)
	}
	file.text = string(text)
	return file, file.checkHeaders()
}
