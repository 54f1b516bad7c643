package s3

import (
	"errors"

	"github.com/go-ini/ini"
	"github.com/minio/minio-go/v7/pkg/credentials"
)

var errIdleProcess = errors.New("credential_process has given no keys: check the command, " +
	"and write this name in small letters")

// anyCaseFile also reads names in capitals, as Amazon's tools do. The library overlooks them.
type anyCaseFile struct {
	*credentials.FileAWSCredentials
}

func (f anyCaseFile) RetrieveWithCredContext(
	c *credentials.CredContext,
) (credentials.Value, error) {
	v, err := f.FileAWSCredentials.RetrieveWithCredContext(c) // it also finds file and profile
	if err != nil {
		return v, err
	}
	file, err := ini.LoadSources(ini.LoadOptions{InsensitiveKeys: true}, f.Filename)
	if err != nil {
		return v, errors.New("the credentials file has just changed") // err may quote a secret
	}

	profile := file.Section(f.Profile)
	switch {
	case profile.Key("credential_process").String() == "":
		v.AccessKeyID = profile.Key("aws_access_key_id").String()
		v.SecretAccessKey = profile.Key("aws_secret_access_key").String()
		v.SessionToken = profile.Key("aws_session_token").String()
	case v.AccessKeyID == "":
		return v, errIdleProcess
	}
	return v, nil
}
