package s3

import (
	"crypto/sha1"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/objects"
)

// noKeys takes back the keys of setVariables.
const noKeys = "AWS_ACCESS_KEY_ID= AWS_SECRET_ACCESS_KEY= "

func fileWith(t *testing.T, text string) string {
	file := filepath.Join(t.TempDir(), "file")
	require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
	return file
}

// keysOf returns a profile whose key has the name of the profile as its ID.
func keysOf(profile string) string {
	return fmt.Sprintf("[%s]\naws_access_key_id = %s\naws_secret_access_key = hush\n", profile,
		strings.ReplaceAll(profile, " ", "-"))
}

// signerCase has either the key that signs, or a part of the refusal.
type signerCase struct {
	name        string
	credentials string
	config      string
	variables   []string // URL stands for the mock, and HOME for the home
	signer      string
	refusal     string
}

// checkSigners runs each case on a machine that has a role, so a source that is passed over shows.
func checkSigners(t *testing.T, cases []signerCase) {
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			a := startAmazon(t)
			for name, text := range map[string]string{"credentials": c.credentials,
				"config": c.config, "token": "pod",
				fmt.Sprintf("sso/cache/%x.json", sha1.Sum([]byte("work"))): `{"accessToken": "t",
					"expiresAt": "2100-01-01T00:00:00Z"}`} {
				if text != "" {
					a.write(t, name, text)
				}
			}
			for _, pair := range c.variables {
				name, value, _ := strings.Cut(pair, "=")
				t.Setenv(name, strings.NewReplacer("URL", a.url, "HOME", a.home).Replace(value))
			}

			s, err := Open(objects.Location{Bucket: "bucket"})
			_, asked := a.takeRequests()
			require.Zero(t, asked, "a member starts while the services are down")
			if err == nil {
				defer s.Close()
				err = s.Delete(t.Context(), "name")
			}
			signers, _ := a.takeRequests()
			if c.refusal == "" {
				require.NoError(t, err)
				require.Equal(t, []string{c.signer}, signers)
				return
			}
			require.Empty(t, signers)
			require.ErrorContains(t, err, c.refusal)
			require.NotContains(t, err.Error(), "hush")
			require.NotContains(t, err.Error(), "\n")
		})
	}
}

const (
	setID      = "AWS_ACCESS_KEY_ID=variables"
	setSecret  = "AWS_SECRET_ACCESS_KEY=hush"
	podToken   = "AWS_WEB_IDENTITY_TOKEN_FILE=HOME/.aws/token"
	ssoProfile = "[default]\nsso_session = %s\nsso_account_id = 1\nsso_role_name = r\n" +
		"[sso-session %[1]s]\nsso_region = eu-west-1\nsso_start_url = http://127.0.0.1/\n"
)

func TestTheNamedIdentitySigns(t *testing.T) {
	both := keysOf("default") + keysOf("backup")
	checkSigners(t, []signerCase{
		{name: "nothing is named", signer: "machine"},
		{name: "only other profiles", credentials: keysOf("other"), signer: "machine"},
		{name: "a default profile without an identity", signer: "machine",
			config: "[default]\nregion = eu-west-1\ndefaults_mode = auto\n"},
		{name: "a container", variables: []string{"AWS_CONTAINER_CREDENTIALS_FULL_URI=URL/container"},
			signer: "container"},
		{name: "variables", variables: []string{setID, setSecret, podToken, "AWS_PROFILE=backup"},
			credentials: both, signer: "variables"},
		{name: "variables beside a broken file", variables: []string{setID, setSecret},
			credentials: "[default", signer: "variables"},
		{name: "the default profile", credentials: both, signer: "default"},
		{name: "AWS_PROFILE", variables: []string{"AWS_PROFILE=backup"}, credentials: both,
			signer: "backup"},
		{name: "AWS_DEFAULT_PROFILE", variables: []string{"AWS_DEFAULT_PROFILE=backup"},
			credentials: both, signer: "backup"},
		{name: "a role with a source", signer: "r<backup",
			credentials: "[default]\nrole_arn = r\nsource_profile = backup\n" + keysOf("backup")},
		{name: "a role that is its own source", signer: "r<default",
			credentials: keysOf("default") + "role_arn = r\nsource_profile = default\n"},
		{name: "a role in the other file", variables: []string{"AWS_PROFILE=role"},
			credentials: both, signer: "r<backup",
			config: "[profile role]\nrole_arn = r\nsource_profile = backup\n"},
		{name: "a role after the variables", variables: []string{setID, setSecret, "AWS_PROFILE=p"},
			config: "[profile p]\nrole_arn = r\ncredential_source = Environment\n",
			signer: "r<variables"},
		{name: "a role after the machine", signer: "r<machine",
			config: "[default]\nrole_arn = r\ncredential_source = Ec2InstanceMetadata\n"},
		{name: "a pod before the default profile", variables: []string{podToken, "AWS_ROLE_ARN=r"},
			credentials: both, signer: "r<pod"},
		{name: "a pod without a role", variables: []string{podToken}, signer: "<pod"},
		{name: "a named profile before the pod", credentials: both, signer: "backup",
			variables: []string{podToken, "AWS_ROLE_ARN=r", "AWS_PROFILE=backup"}},
		{name: "SSO", config: fmt.Sprintf(ssoProfile, "work"), signer: "r<sso"},
		{name: "a name with a space in both files", variables: []string{"AWS_PROFILE=night backup"},
			credentials: keysOf("night backup"), signer: "night-backup",
			config: "[profile 'night backup']\nregion = eu-west-1\n"},
		{name: "line ends of Windows", credentials: strings.ReplaceAll(both, "\n", "\r\n"),
			signer: "default"},
	})
}

func TestAnUnusableSourceIsRefused(t *testing.T) {
	valid := keysOf("default")
	checkSigners(t, []signerCase{
		{name: "no secret", variables: []string{setID}, credentials: valid,
			refusal: "AWS_ACCESS_KEY_ID is set without AWS_SECRET_ACCESS_KEY"},
		{name: "no key ID", variables: []string{setSecret},
			refusal: "AWS_SECRET_ACCESS_KEY is set without AWS_ACCESS_KEY_ID"},
		{name: "only a session token", variables: []string{"AWS_SESSION_TOKEN=hush"},
			refusal: "AWS_SESSION_TOKEN is set without"},
		{name: "a role without a token", variables: []string{setID, setSecret, "AWS_ROLE_ARN=r"},
			refusal: "AWS_ROLE_ARN is set without AWS_WEB_IDENTITY_TOKEN_FILE"},
		{name: "a container without an address", refusal: "AWS_CONTAINER_CREDENTIALS_FULL_URI",
			variables: []string{"AWS_CONTAINER_AUTHORIZATION_TOKEN=hush"}},
		{name: "a container without keys", refusal: "no role gives credentials",
			variables: []string{"AWS_CONTAINER_CREDENTIALS_FULL_URI=URL/empty"}},
		{name: "a missing token", variables: []string{podToken + "2"}, credentials: valid,
			refusal: "AWS_WEB_IDENTITY_TOKEN_FILE gives no credentials"},
		{name: "no metadata service", variables: []string{"AWS_EC2_METADATA_DISABLED=true"},
			refusal: "there are no credentials"},

		{name: "a missing dotted profile", variables: []string{"AWS_PROFILE=prod.absent"},
			credentials: keysOf("prod"), refusal: `"prod.absent" in AWS_PROFILE: neither`},
		{name: "a missing AWS_DEFAULT_PROFILE", variables: []string{"AWS_DEFAULT_PROFILE=typo"},
			credentials: valid, refusal: `"typo" in AWS_DEFAULT_PROFILE: neither`},
		{name: "a missing profile beside keys", refusal: `"typo" in AWS_PROFILE`,
			variables: []string{setID, setSecret, "AWS_PROFILE=typo"}},
		{name: "a named profile without an identity", variables: []string{"AWS_PROFILE=p"},
			config: "[profile p]\nregion = eu-west-1\n", refusal: "has no complete keys"},
		{name: "half a key", credentials: "[default]\naws_secret_access_key = hush\n",
			refusal: "partial credentials"},
		{name: "an empty secret", refusal: "has no complete keys",
			config: "[default]\naws_access_key_id = k\naws_secret_access_key =\n"},
		{name: "no equals signs", credentials: strings.ReplaceAll(valid, "=", ""),
			refusal: "has no complete keys"},
		{name: "a missing source", credentials: "[default]\nrole_arn = r\nsource_profile = typo\n",
			refusal: "typo"},
		{name: "a denied role", credentials: valid + "role_arn = denied\n",
			refusal: "AccessDenied"},
		{name: "a role with MFA", credentials: valid + "role_arn = r\nmfa_serial = 1\n",
			refusal: "MFA"},
		{name: "SSO without a login", config: fmt.Sprintf(ssoProfile, "other"), refusal: "SSO"},
		{name: "a role under a name with quotes", variables: []string{"AWS_PROFILE=night backup"},
			credentials: keysOf("night backup"), config: "[profile 'night backup']\nrole_arn = r\n",
			refusal: "remove the quotes"},

		{name: "a missing file", variables: []string{"AWS_SHARED_CREDENTIALS_FILE=HOME/typo"},
			refusal: "AWS_SHARED_CREDENTIALS_FILE: "},
		{name: "a directory", variables: []string{"AWS_CONFIG_FILE=HOME"}, credentials: valid,
			refusal: "AWS_CONFIG_FILE: "},
		{name: "a byte order mark", credentials: "\ufeff" + valid, refusal: "byte order mark"},
		{name: "no header", credentials: strings.TrimPrefix(valid, "[default]"),
			refusal: "line 2: the setting is in no profile"},
		{name: "a broken header", credentials: valid + strings.Replace(keysOf("other"), "]", "", 1),
			refusal: "line 4: write the name"},
	})
}

func TestASecretArrivesWhole(t *testing.T) {
	for _, secret := range []string{"Winter#2031", "Winter;2031", "a=b:c"} {
		file := fileWith(t, "[Work]\nAWS_ACCESS_KEY_ID=Id\nAWS_SECRET_ACCESS_KEY = "+secret+
			"\nAws_Session_Token=T # a comment")
		setVariables(t, noKeys+"AWS_PROFILE=Work AWS_SHARED_CREDENTIALS_FILE="+file)
		p, err := newProvider(t.Context())
		require.NoError(t, err)
		v, err := p.Retrieve()
		require.NoError(t, err)
		require.Equal(t, []string{"Id", secret, "T"},
			[]string{v.AccessKeyID, v.SecretAccessKey, v.SessionToken})
	}
}

func TestARunningMemberFollowsItsProfileAndNoOtherSource(t *testing.T) {
	a := startAmazon(t)
	a.write(t, "credentials", keysOf("default"))
	s, err := Open(objects.Location{Bucket: "bucket"})
	require.NoError(t, err)
	defer s.Close()
	require.NoError(t, s.Delete(t.Context(), "name"))

	require.NoError(t, os.Remove(filepath.Join(a.home, ".aws", "credentials")))
	for range 2 {
		require.ErrorContains(t, s.Delete(t.Context(), "name"), "has lost its credentials")
	}
	a.write(t, "credentials", strings.Replace(keysOf("default"), "= default", "= new", 1))
	require.NoError(t, s.Delete(t.Context(), "name"))
	signers, asked := a.takeRequests()
	require.Equal(t, []string{"default", "new"}, signers)
	require.Zero(t, asked)
}

func TestTheKeysOfARoleLastUntilTheStoreRefusesThem(t *testing.T) {
	a := startAmazon(t)
	t.Setenv("AWS_CONTAINER_CREDENTIALS_FULL_URI", a.url+"/container")
	s, err := Open(objects.Location{Bucket: "bucket"})
	require.NoError(t, err)
	defer s.Close()
	require.NoError(t, s.Delete(t.Context(), "name"))
	require.Error(t, s.Delete(t.Context(), "forbidden"))
	_, asked := a.takeRequests()
	require.Equal(t, 1, asked)

	a.write(t, "credentials", keysOf("default"))
	require.NoError(t, s.Delete(t.Context(), "name"))
	signers, asked := a.takeRequests()
	require.Equal(t, []string{"container"}, signers)
	require.Equal(t, 1, asked)
}

func TestARoleNeedsNoRegion(t *testing.T) {
	a := startAmazon(t)
	a.write(t, "credentials", keysOf("default")+"role_arn = r\n")
	t.Setenv("AWS_REGION", "")
	p, err := newProvider(t.Context())
	require.NoError(t, err)
	keys, err := p.Retrieve()
	require.NoError(t, err)
	require.Equal(t, "r<default", keys.AccessKeyID)
}
