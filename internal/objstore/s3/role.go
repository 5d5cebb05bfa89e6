package s3

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/retry"
	awscredentials "github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/credentials/stscreds"
	"github.com/aws/aws-sdk-go-v2/service/sts"
	"github.com/aws/smithy-go"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/penstockio/penstock/internal/settingname"
)

// Role is a role to assume, unless its ARN is empty.
type Role struct {
	ARN         string
	Session     string
	ExternalID  string
	Seconds     int
	STSEndpoint string
}

const globalAddress, globalRegion = "https://sts.amazonaws.com", "us-east-1" // of the STS

// stsOf returns the address of the STS, and the region for which its requests are signed.
func stsOf(o Options) (address, region string) {
	store := o.Endpoint
	if strings.Contains(store, ".amazonaws.com") {
		store = "" // other stores are their own STS
	}

	address, region = strings.TrimSuffix(cmp.Or(o.Role.STSEndpoint, store), "/"), o.Region
	switch {
	case address == globalAddress, region == "":
		return cmp.Or(address, globalAddress), globalRegion
	case address == "" && strings.HasPrefix(region, "cn-"):
		return "https://sts." + region + ".amazonaws.com.cn", region
	case address == "":
		return "https://sts." + region + ".amazonaws.com", region
	}
	return address, region
}

// role provides the credentials of an assumed role.
type role struct {
	options Options
	own     *credentials.Credentials // with which it asks
}

// Retrieve begins a session. It returns a [RoleError] if that fails.
func (r *role) Retrieve(ctx context.Context) (aws.Credentials, error) {
	r.own.Expire() // the STS may have refused them as expired
	own, err := r.own.GetWithContext(nil)
	if err == nil && own.AccessKeyID == "" {
		err = fmt.Errorf("there are no credentials to ask with: set %s, or give the machine a role",
			settingname.Of("aws.access.key.id"))
	}
	if err != nil {
		return aws.Credentials{}, r.errorOf(err)
	}

	address, region := stsOf(r.options)
	client := sts.New(sts.Options{
		BaseEndpoint: &address,
		Region:       region,
		Credentials:  awscredentials.NewStaticCredentialsProvider(own.AccessKeyID, own.SecretAccessKey, own.SessionToken),
		Retryer:      aws.NopRetryer{}, // the caller retries its whole request
	})
	wanted := r.options.Role
	session, err := stscreds.NewAssumeRoleProvider(client, wanted.ARN, func(o *stscreds.AssumeRoleOptions) {
		o.RoleSessionName = cmp.Or(wanted.Session, "penstock")
		o.Duration = cmp.Or(time.Duration(wanted.Seconds)*time.Second, time.Hour)
		if wanted.ExternalID != "" {
			o.ExternalID = &wanted.ExternalID
		}
	}).Retrieve(ctx)
	if err != nil {
		return aws.Credentials{}, r.errorOf(err)
	}
	return session, nil
}

// RoleError says why a role was not assumed.
type RoleError struct {
	error
	isFinal bool // the STS has refused, so that asking again does not help
}

func (e *RoleError) Unwrap() error { return e.error }

func (r *role) errorOf(err error) error {
	refusal, isRefusal := errors.AsType[smithy.APIError](err)
	isFinal := isRefusal && refusal.ErrorCode() != "ExpiredToken" && !retry.NewStandard().IsErrorRetryable(err)

	address, _ := stsOf(r.options)
	err = fmt.Errorf("assuming role %s at %s: %w", r.options.Role.ARN, address, err)
	if isFinal {
		err = fmt.Errorf("%w; check the connector's own credentials, that the role trusts them, and its external id", err)
	}
	return &RoleError{error: err, isFinal: isFinal}
}
