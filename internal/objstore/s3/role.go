package s3

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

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

// stsOf returns the address of the STS, and the region for which its requests are signed.
func stsOf(o Options) (address, region string) {
	const globalAddress, globalRegion = "https://sts.amazonaws.com", "us-east-1"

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

// role provides the credentials of an assumed role. The library can only ask for them with fixed credentials, but those
// of a machine change. So role looks them up before each request.
type role struct {
	sts *credentials.STSAssumeRole
	own *credentials.Credentials
}

func newRole(o Options, own *credentials.Credentials) *role {
	r := o.Role
	address, region := stsOf(o)
	sts := &credentials.STSAssumeRole{
		Client:      &http.Client{Timeout: credentialsTimeout},
		STSEndpoint: address,
		Options: credentials.STSAssumeRoleOptions{
			RoleARN:         r.ARN,
			RoleSessionName: cmp.Or(r.Session, "penstock"),
			ExternalID:      r.ExternalID,
			DurationSeconds: r.Seconds,
			Location:        region,
		},
	}
	return &role{sts: sts, own: own}
}

// IsExpired reports whether the session is near its end.
func (r *role) IsExpired() bool { return r.sts.IsExpired() }

// Retrieve begins a session.
func (r *role) Retrieve() (credentials.Value, error) { return r.RetrieveWithCredContext(nil) }

// RetrieveWithCredContext begins a session. It returns a [RoleError] if that fails.
func (r *role) RetrieveWithCredContext(cc *credentials.CredContext) (credentials.Value, error) {
	r.own.Expire() // the STS may have refused them as expired
	own, err := r.own.GetWithContext(cc)
	if err == nil && own.AccessKeyID == "" {
		err = fmt.Errorf("there are no credentials to ask with: set %s, or give the machine a role",
			settingname.Of("aws.access.key.id"))
	}
	if err != nil {
		return credentials.Value{}, r.errorOf(err)
	}

	options := &r.sts.Options
	options.AccessKey, options.SecretKey, options.SessionToken = own.AccessKeyID, own.SecretAccessKey, own.SessionToken
	session, err := r.sts.RetrieveWithCredContext(cc)
	if err != nil {
		return credentials.Value{}, r.errorOf(err)
	}
	return session, nil
}

// RoleError says why a role was not assumed.
type RoleError struct {
	error
	isFinal bool // the STS has refused, so that asking again does not help
}

func (e *RoleError) Unwrap() error { return e.error }

// passingSTSErrors are the codes of the refusals that may go away by themselves.
var passingSTSErrors = []string{
	"Throttling", "ThrottlingException", "RequestLimitExceeded", "ExpiredToken", "ServiceUnavailable", "InternalFailure",
	"InternalError", "STSNotInitialized", "XMinioServerNotInitialized",
}

func (r *role) errorOf(err error) error {
	answer, isAnswer := errors.AsType[credentials.ErrorResponse](err)
	isFinal := isAnswer && !slices.Contains(passingSTSErrors, answer.STSError.Code)

	err = fmt.Errorf("assuming role %s at %s: %w", r.sts.Options.RoleARN, r.sts.STSEndpoint, err)
	if isFinal {
		err = fmt.Errorf("%w; check the connector's own credentials, that the role trusts them, and its external id", err)
	}
	return &RoleError{error: err, isFinal: isFinal}
}
