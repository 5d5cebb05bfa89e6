package s3

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/credentials/ec2rolecreds"
	"github.com/aws/aws-sdk-go-v2/credentials/processcreds"
	"github.com/aws/smithy-go/logging"

	"github.com/penstockio/penstock/internal/grants"
)

// machine provides the credentials that AWS's SDK finds on this machine: in environment variables, in a profile, or as the
// role of a pod or an instance. Where nothing names an identity and the instance has no role, requests are anonymous.
type machine struct {
	region string // for the STS, unless the environment names one

	hasSigned    bool                   // it has had credentials, so their loss is an error
	whyAnonymous atomic.Pointer[string] // nil while requests are signed
}

// Retrieve looks for credentials. It reads the environment and the files anew, since they may have been rotated.
func (m *machine) Retrieve(ctx context.Context) (aws.Credentials, error) {
	sdk, err := config.LoadDefaultConfig(ctx, config.WithDefaultRegion(cmp.Or(m.region, globalRegion)), config.WithLogger(logging.Nop{}))
	if err != nil {
		return aws.Credentials{}, fmt.Errorf("reading the AWS configuration: %w. Check AWS_PROFILE and ~/.aws", err)
	}

	var found aws.Credentials
	if !aws.IsCredentialsProvider(sdk.Credentials, credentials.StaticCredentialsProvider{}) {
		err = grants.Require(grants.CloudIdentity, "") // a tenant can still read a public bucket
	}
	if err == nil {
		found, err = sdk.Credentials.Retrieve(ctx)
	}
	if err == nil {
		m.hasSigned = true
		m.whyAnonymous.Store(nil)
		return found, nil
	}

	if _, isOfProcess := errors.AsType[*processcreds.ProviderError](err); isOfProcess {
		err = errors.New("the credential_process of the profile has failed") // its error may have the secrets that it has printed
	}
	err = fmt.Errorf("getting the machine's AWS credentials: %w", err)

	isLastResort := aws.IsCredentialsProvider(sdk.Credentials, (*ec2rolecreds.Provider)(nil))
	if !isLastResort || m.hasSigned {
		return aws.Credentials{}, err
	}
	m.whyAnonymous.Store(new(err.Error()))
	return aws.Credentials{}, nil
}

// explain adds to a refusal that its request was anonymous, if that is so.
func (m *machine) explain(refusal error) error {
	why := m.whyAnonymous.Load()
	if why == nil {
		return refusal
	}
	return fmt.Errorf("%w (the request was anonymous, since no keys are set; %s)", refusal, *why)
}
