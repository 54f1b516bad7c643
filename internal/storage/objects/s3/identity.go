package s3

import (
	"errors"
	"fmt"

	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/feature/ec2/imds"
)

// source is where the identity comes from that signs the requests. Amazon's SDK passes over a
// source that it cannot use, and the next one is somebody else. So cairn chooses the source, and
// gives the SDK only that one.
type source int

const (
	fromKeyVariables source = iota + 1
	fromProfile
	fromWebIdentity
	fromHostRole // of the container, or else of the machine
)

// checkPairs refuses a variable whose other half is missing. get is env.
func checkPairs(get func(names ...string) string) error {
	id, secret := get("ACCESS_KEY_ID", "ACCESS_KEY"), get("SECRET_ACCESS_KEY", "SECRET_KEY")
	containerToken := get("CONTAINER_AUTHORIZATION_TOKEN", "CONTAINER_AUTHORIZATION_TOKEN_FILE")
	containerURI := get("CONTAINER_CREDENTIALS_FULL_URI", "CONTAINER_CREDENTIALS_RELATIVE_URI")
	for _, pair := range []struct {
		name      string
		value     string
		otherName string
		other     string
	}{
		{"ACCESS_KEY_ID", id, "SECRET_ACCESS_KEY", secret},
		{"SECRET_ACCESS_KEY", secret, "ACCESS_KEY_ID", id},
		{"SESSION_TOKEN", get("SESSION_TOKEN"), "ACCESS_KEY_ID", id},
		{"ROLE_ARN", get("ROLE_ARN"), "WEB_IDENTITY_TOKEN_FILE", get("WEB_IDENTITY_TOKEN_FILE")},
		{"CONTAINER_AUTHORIZATION_TOKEN", containerToken, "CONTAINER_CREDENTIALS_FULL_URI",
			containerURI},
	} {
		if pair.value != "" && pair.other == "" {
			return fmt.Errorf("AWS_%s is set without AWS_%s: set both, or neither", pair.name,
				pair.otherName)
		}
	}
	return nil
}

// needsProfile reports whether chooseSource looks at a profile. If it does not, a fault in the
// files of the home directory must not stop a member.
func needsProfile(variables *config.EnvConfig) bool {
	return variables.SharedConfigProfile != "" ||
		(!variables.Credentials.HasKeys() && variables.WebIdentityTokenFilePath == "")
}

// chooseSource has the order of Amazon's tools, but puts a named profile before the pod's role:
// the user sets the one, and Kubernetes adds the other.
func chooseSource(variables *config.EnvConfig, p *profile) (source, error) {
	isNamed := variables.SharedConfigProfile != ""
	switch {
	case isNamed && !p.exists:
		return 0, fmt.Errorf("%s: neither %s nor %s has this profile: correct the name", p,
			p.files.credentials.path, p.files.config.path)
	case isNamed && p.origin().CredentialSource == "Environment":
		return fromProfile, nil // the keys in the variables only lead to its role
	case variables.Credentials.HasKeys():
		return fromKeyVariables, nil
	case !isNamed && variables.WebIdentityTokenFilePath != "":
		return fromWebIdentity, nil
	case hasIdentity(&p.settings):
		return fromProfile, nil
	case isNamed || p.mentionsIdentity():
		return 0, fmt.Errorf("%s has no complete keys, role_arn, SSO or credential_process: "+
			"correct it in %s or %s, or remove it to use the role of the machine", p,
			p.files.credentials.path, p.files.config.path)
	case variables.ContainerCredentialsEndpoint+variables.ContainerCredentialsRelativePath != "":
		return fromHostRole, nil
	case variables.EC2IMDSClientEnableState == imds.ClientDisabled:
		return 0, errors.New("there are no credentials for S3: set AWS_ACCESS_KEY_ID and " +
			"AWS_SECRET_ACCESS_KEY")
	}
	return fromHostRole, nil
}

func hasIdentity(s *config.SharedConfig) bool {
	return s.Credentials.HasKeys() || s.RoleARN != "" || hasLogin(s) || s.CredentialProcess != ""
}

// hasLogin reports whether a profile takes its keys from a login with Amazon's command line.
func hasLogin(s *config.SharedConfig) bool {
	return s.SSOSessionName+s.SSOStartURL+s.SSORegion+s.SSOAccountID+s.SSORoleName+
		s.LoginSession != ""
}
