package s3

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/aws-sdk-go-v2/config"
	awscredentials "github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/credentials/endpointcreds"
	"github.com/aws/aws-sdk-go-v2/credentials/stscreds"
	"github.com/aws/aws-sdk-go-v2/service/sts"
	"github.com/aws/smithy-go/logging"
	"github.com/minio/minio-go/v7/pkg/credentials"
)

// keyRequestTimeout bounds one request for the keys of a role.
const keyRequestTimeout = 5 * time.Second

// provider gives minio the keys that Amazon's SDK finds. It stays with the source that it has
// chosen at first. minio makes one call at a time.
type provider struct {
	variables config.EnvConfig
	source    source
	profile   *profile
	keys      *aws.CredentialsCache
	rejected  atomic.Bool // the store has refused the keys
}

// newProvider sends no request.
func newProvider(ctx context.Context) (*provider, error) {
	if err := checkPairs(env); err != nil {
		return nil, err
	}
	variables, err := config.NewEnvConfig()
	if err != nil {
		return nil, err
	}
	p := &provider{variables: variables, profile: &profile{}}
	if needsProfile(&variables) {
		if p.profile, err = loadProfile(ctx, &variables); err != nil {
			return nil, err
		}
	}
	if p.source, err = chooseSource(&variables, p.profile); err != nil {
		return nil, err
	}
	if p.keys, err = p.open(ctx, p.profile); err != nil {
		return nil, p.explain(err)
	}
	if p.source == fromProfile && p.profile.runsCommand() && p.profile.settings.RoleARN == "" {
		if _, err := p.keys.Retrieve(ctx); err != nil { // a wrong command shows at the start
			return nil, p.explain(err)
		}
	}
	return p, nil
}

// open returns the keys of the chosen source.
func (p *provider) open(ctx context.Context, from *profile) (*aws.CredentialsCache, error) {
	if p.source == fromKeyVariables {
		return aws.NewCredentialsCache(
			awscredentials.StaticCredentialsProvider{Value: p.variables.Credentials}), nil
	}
	options, err := sdkOptions()
	if err != nil {
		return nil, err
	}
	switch p.source {
	case fromProfile:
		options = append(options, config.WithSharedConfigProfile(from.settings.Profile))
		fallthrough
	case fromHostRole: // the default profile may have the address of the metadata service
		options = append(options, config.WithSharedConfigFiles([]string{from.files.config.path}),
			config.WithSharedCredentialsFiles([]string{from.files.credentials.path}))
	default: // the provider of the web identity is made below
		options = append(options, config.WithCredentialsProvider(aws.AnonymousCredentials{}),
			config.WithSharedConfigFiles([]string{}), config.WithSharedCredentialsFiles([]string{}))
	}
	sdk, err := config.LoadDefaultConfig(ctx, options...)
	if err != nil {
		return nil, err
	}

	sdk.BaseEndpoint = nil // AWS_ENDPOINT_URL is the store, as for the clients that the SDK makes
	switch {
	case p.source == fromWebIdentity: // the SDK's chain demands AWS_ROLE_ARN, and MinIO has none
		return aws.NewCredentialsCache(stscreds.NewWebIdentityRoleProvider(sts.NewFromConfig(sdk),
			p.variables.RoleARN, stscreds.IdentityTokenFile(p.variables.WebIdentityTokenFilePath),
			func(o *stscreds.WebIdentityRoleOptions) {
				o.RoleSessionName = p.variables.RoleSessionName
			})), nil
	case p.source == fromProfile && from.runsCommand():
		return keysOfCommand(sdk, &from.settings, keyCommand(from.commandAsWritten())), nil
	}
	if cache, ok := sdk.Credentials.(*aws.CredentialsCache); ok {
		return cache, nil
	}
	return aws.NewCredentialsCache(sdk.Credentials), nil
}

func sdkOptions() ([]func(*config.LoadOptions) error, error) {
	authorities, err := roots()
	if err != nil {
		return nil, err
	}
	client := awshttp.NewBuildableClient().WithTimeout(keyRequestTimeout).
		WithTransportOptions(func(t *http.Transport) {
			t.TLSClientConfig.RootCAs = authorities
			t.DisableKeepAlives = true // requests are rare, and nothing closes this client
		})
	return []func(*config.LoadOptions) error{
		config.WithHTTPClient(client),
		config.WithEndpointCredentialOptions(func(o *endpointcreds.Options) {
			o.HTTPClient = client
		}),
		config.WithDefaultRegion("us-east-1"),           // STS needs one
		config.WithDefaultsMode(aws.DefaultsModeLegacy), // "auto" would ask the metadata service
		config.WithLogger(logging.Nop{}),
	}, nil
}

// keysOfCommand assumes the roles of a chain of profiles that begins with a command.
func keysOfCommand(sdk aws.Config, s *config.SharedConfig, c keyCommand) *aws.CredentialsCache {
	keys := aws.NewCredentialsCache(c)
	if s.Source != nil {
		keys = keysOfCommand(sdk, s.Source, c)
	}
	if s.RoleARN == "" {
		return keys
	}
	sdk.Credentials = keys
	return aws.NewCredentialsCache(stscreds.NewAssumeRoleProvider(sts.NewFromConfig(sdk), s.RoleARN,
		func(o *stscreds.AssumeRoleOptions) {
			o.RoleSessionName, o.Duration = s.RoleSessionName, aws.ToDuration(s.RoleDurationSeconds)
			if s.ExternalID != "" {
				o.ExternalID = &s.ExternalID
			}
		}))
}

// explain names the setting that has led to the source.
func (p *provider) explain(err error) error {
	switch p.source {
	case fromProfile:
		return fmt.Errorf("cannot use %s: %w", p.profile, err)
	case fromWebIdentity:
		return fmt.Errorf("AWS_WEB_IDENTITY_TOKEN_FILE gives no credentials: %w", err)
	default:
		return fmt.Errorf("AWS_ACCESS_KEY_ID is not set, and no role gives credentials: %w", err)
	}
}

// refresh drops keys that the store has refused, and follows a change of the profile, so that new
// keys need no restart.
func (p *provider) refresh(ctx context.Context) error {
	isRejected := p.rejected.Swap(false)
	if isRejected {
		p.keys.Invalidate()
	}
	if p.source != fromProfile {
		return nil
	}
	if files, err := readProfileFiles(); err != nil || (files == p.profile.files && !isRejected) {
		return err
	}
	changed, err := loadProfile(ctx, &p.variables)
	if err != nil {
		return err
	}
	if source, err := chooseSource(&p.variables, changed); err != nil || source != fromProfile {
		return fmt.Errorf("%s has lost its credentials: put them back into %s or %s", changed,
			changed.files.credentials.path, changed.files.config.path)
	}
	keys, err := p.open(ctx, changed)
	if err != nil {
		return p.explain(err)
	}
	p.profile, p.keys = changed, keys
	return nil
}

// IsExpired is always true, because the SDK keeps the keys, and knows when to renew them.
func (p *provider) IsExpired() bool { return true }

func (p *provider) Retrieve() (credentials.Value, error) {
	return p.RetrieveWithCredContext(&credentials.CredContext{})
}

func (p *provider) RetrieveWithCredContext(c *credentials.CredContext) (credentials.Value, error) {
	ctx := cmp.Or(c.Context, context.Background())
	if err := p.refresh(ctx); err != nil {
		return credentials.Value{}, err
	}
	keys, err := p.keys.Retrieve(ctx)
	if err == nil && !keys.HasKeys() { // minio would send the request without a signature
		err = errors.New("the response has no keys")
	}
	if err != nil {
		return credentials.Value{}, p.explain(err)
	}
	return credentials.Value{AccessKeyID: keys.AccessKeyID, SecretAccessKey: keys.SecretAccessKey,
		SessionToken: keys.SessionToken, SignerType: credentials.SignatureV4}, nil
}
