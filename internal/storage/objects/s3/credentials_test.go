package s3

import (
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/objects"
)

func fileWith(t *testing.T, text string) string {
	file := filepath.Join(t.TempDir(), "file")
	require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
	return file
}

func TestAWebIdentityGoesToTheNamedService(t *testing.T) {
	var hosts []string
	s := offline(t, "AWS_ACCESS_KEY_ID= AWS_ENDPOINT_URL=https://store.invalid "+
		"AWS_ENDPOINT_URL_STS=https://roles.invalid AWS_WEB_IDENTITY_TOKEN_FILE="+fileWith(t, "t"),
		func(q *http.Request) *http.Response {
			hosts = append(hosts, q.URL.Host)
			return response(http.StatusOK, `<AssumeRoleWithWebIdentityResponse xmlns=`+
				`"https://sts.amazonaws.com/doc/2011-06-15/"><AssumeRoleWithWebIdentityResult>`+
				`<Credentials><AccessKeyId>k</AccessKeyId><SecretAccessKey>s</SecretAccessKey>`+
				`<Expiration>2100-01-01T00:00:00Z</Expiration></Credentials>`+
				`</AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>`)
		})
	_, err := s.List(t.Context(), "", "")
	require.NoError(t, err)
	require.Equal(t, []string{"roles.invalid", "store.invalid"}, hosts)
}

func TestOnlyAFileWithoutTheProfileLeadsToARole(t *testing.T) {
	for file, want := range map[string]string{
		fileWith(t, "[default]\naws_secret_access_key hush\n"):   "a line is malformed",
		fileWith(t, "[default]\ncredential_process = nothing\n"): "credential_process",
		fileWith(t, "[default]\nCREDENTIAL_PROCESS = nothing\n"): "credential_process has failed",
		t.TempDir(): "is a directory",
		fileWith(t, "[other]\naws_access_key_id = k\n"): "there are no credentials",
		filepath.Join(t.TempDir(), "missing"):           "there are no credentials",
	} {
		setVariables(t, "AWS_ACCESS_KEY_ID= AWS_SHARED_CREDENTIALS_FILE="+file)
		_, err := Open(objects.Location{Bucket: "bucket"})
		require.ErrorContains(t, err, want)
		require.NotContains(t, err.Error(), "hush")
	}
}

func TestNamesInTheCredentialsFileMayHaveCapitals(t *testing.T) {
	for _, first := range []string{"AWS_ACCESS_KEY_ID", "aws_access_key_id"} {
		file := fileWith(t, "[Work]\n"+first+"=Id\nAWS_SECRET_ACCESS_KEY=Key\nAws_Session_Token=T")
		setVariables(t, "AWS_PROFILE=Work AWS_SHARED_CREDENTIALS_FILE="+file)
		c, err := readCredentialsFile()
		require.NoError(t, err)
		v, err := c.GetWithContext(nil)
		require.NoError(t, err)
		require.Equal(t, "Id Key T", v.AccessKeyID+" "+v.SecretAccessKey+" "+v.SessionToken)
	}
}
