package awsiam

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"sync"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/credentials/processcreds"
	"github.com/aws/aws-sdk-go-v2/feature/rds/auth"
	"github.com/aws/smithy-go/logging"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/dial"
	"github.com/penstockio/penstock/connectors/internal/idlekeys"
)

// Key is the setting that turns tokens on.
const Key = "auth"

const regionKey = "auth.aws.region"

// RefusalAdvice is the remedy that users see when a server refuses a token.
const RefusalAdvice = "Check that IAM authentication is enabled for the database and for this user, that the AWS identity " +
	"is allowed rds-db:connect, and that the host is the endpoint of RDS itself and no alias"

// AuthConfig has the settings that say how a user logs in. With the zero value, that is by a password.
type AuthConfig struct {
	Auth      string `connect:"auth,default=password,one_of=password|aws-iam,affects=connection" doc:"How the user logs in: with the password, or with AWS IAM at Amazon RDS, Aurora or OpenSearch Service."`
	AWSRegion string `connect:"auth.aws.region,default=,importance=low,affects=connection" doc:"Region of the server for aws-iam; default: the region in its host name, or else that of the AWS SDK."`
}

// UsesIAM reports whether tokens take the place of the password.
func (c AuthConfig) UsesIAM() bool { return strings.EqualFold(c.Auth, "aws-iam") }

// IdleAuthKeys returns the settings that have no effect without tokens.
func (c AuthConfig) IdleAuthKeys() idlekeys.Condition {
	return idlekeys.When(!c.UsesIAM(), "without auth=aws-iam", regionKey)
}

// Login is what the other settings of a connector say about its login.
type Login struct {
	User, Password string
	DisablesTLS    bool
}

// CheckAuth returns a connectapi.ConfigError if a login can't use tokens although it should.
func (c AuthConfig) CheckAuth(login Login) error {
	switch {
	case !c.UsesIAM():
		return nil
	case login.User == "":
		return connectapi.ConfigErrorf(Key, "auth=aws-iam needs the name of the database user: add it")
	case login.Password != "":
		return connectapi.ConfigErrorf(Key, "with auth=aws-iam, a token takes the place of the password: remove the password")
	case login.DisablesTLS:
		return connectapi.ConfigErrorf(Key, "auth=aws-iam needs TLS, since anybody who reads a token can log in with it: "+
			"remove the setting that disables TLS")
	}
	return nil
}

// PasswordFor returns what a user sends to the server at host:port. That is the given password, or a new token. Errors are a
// [*dial.Error].
func (c AuthConfig) PasswordFor(ctx context.Context, address, user, password string) (string, error) {
	if !c.UsesIAM() {
		return password, nil
	}

	sdk, region, err := c.sdkFor(ctx, address, regionOf(address))
	if err != nil {
		return "", err
	}
	token, err := auth.BuildAuthToken(ctx, address, region, user, sdk.Credentials)
	if err != nil {
		return "", credentialsError(err)
	}
	return token, nil
}

// sdkFor returns the configuration of the SDK, and the region of a server. ofHost is the region in its host name, or "".
func (c AuthConfig) sdkFor(ctx context.Context, address, ofHost string) (_ aws.Config, region string, _ error) {
	region = cmp.Or(c.AWSRegion, ofHost)
	sdk, err := loadSDK(ctx, region)
	if err != nil {
		return sdk, "", &dial.Error{Key: Key, Text: fmt.Sprintf("reading the AWS configuration: %v. Check AWS_PROFILE and ~/.aws", err)}
	}
	if region = cmp.Or(region, sdk.Region); region == "" {
		text := fmt.Sprintf("the AWS region of %s is not known. Set %s, or the variable AWS_REGION", address, regionKey)
		return sdk, "", &dial.Error{Key: regionKey, Text: text}
	}
	return sdk, region, nil
}

var rdsHost = regexp.MustCompile(`\.([a-z]+(?:-[a-z]+)+-\d+)\.(?:rds\.)?amazonaws\.com(?:\.cn)?\.?:\d+$`)

// regionOf returns the region in an address such as shop.abc.eu-west-1.rds.amazonaws.com:5432, or "".
func regionOf(address string) string {
	if match := rdsHost.FindStringSubmatch(strings.ToLower(address)); match != nil {
		return match[1]
	}
	return ""
}

// loaded has the configurations of the SDK by their default regions. They are kept, since they cache the credentials.
var loaded sync.Map

// loadSDK returns the configuration of the SDK. It needs a region to assume a role, and takes the given one if it has none.
func loadSDK(ctx context.Context, defaultRegion string) (aws.Config, error) {
	if sdk, isLoaded := loaded.Load(defaultRegion); isLoaded {
		return sdk.(aws.Config), nil
	}

	sdk, err := config.LoadDefaultConfig(ctx, config.WithDefaultRegion(defaultRegion), config.WithLogger(logging.Nop{}))
	if err == nil {
		loaded.Store(defaultRegion, sdk)
	}
	return sdk, err
}

// credentialsError explains why the SDK has no credentials. It is transient, since the service that provides them may be down.
func credentialsError(err error) error {
	cause := err.Error()
	if _, isOfProcess := errors.AsType[*processcreds.ProviderError](err); isOfProcess {
		cause = "the credential_process of the profile has failed" // the error may have the secrets that it has printed
	}

	return &dial.Error{Key: Key, IsTransient: true, Text: fmt.Sprintf("getting AWS credentials for auth=aws-iam: %s. Give the "+
		"machine a role, or set AWS_PROFILE, or AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY", cause)}
}
