package config

import (
	"cmp"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/settingname"
)

// Endpoint returns the address of the store, which is empty for Amazon S3, and the key that has it.
func (c *Settings) Endpoint() (key, address string) {
	if c.StoreURL == "" && c.AivenEndpoint != "" {
		return "aws.s3.endpoint", c.AivenEndpoint
	}
	return "store.url", c.StoreURL
}

// BucketRegion returns the region of the bucket, or "" if it has to be asked for.
func (c *Settings) BucketRegion() string {
	return cmp.Or(c.Region, c.AivenRegion)
}

// Role returns the role to assume, which may be empty, and the key that has it.
func (c *Settings) Role() (key, arn string) {
	if c.RoleARN == "" && c.ConfluentRoleARN != "" {
		return "s3.credentials.provider.sts.role.arn", c.ConfluentRoleARN
	}
	return "aws.sts.role.arn", c.RoleARN
}

// CheckCredentials returns an error if an access key or its secret is set without the other.
func (c *Settings) CheckCredentials() error {
	if (c.AccessKey == "") != (c.SecretKey == "") {
		return connectapi.ConfigErrorf("aws.secret.access.key",
			"and %s go together: set both or neither", settingname.Of("aws.access.key.id"))
	}
	if (c.AivenAccessKey == "") != (c.AivenSecretKey == "") {
		return connectapi.ConfigErrorf("s3.credentials.provider.secret_access_key",
			"and s3.credentials.provider.access_key_id go together: set both or neither")
	}
	return nil
}
