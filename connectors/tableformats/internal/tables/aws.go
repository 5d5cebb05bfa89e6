package tables

import (
	"cmp"
	"context"
	"net/url"
	"strings"
	"time"

	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/catalog/rest"
	"github.com/apache/iceberg-go/catalog/rest/sigv4"
	"github.com/aws/aws-sdk-go-v2/aws"
	awsconfig "github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/credentials"
)

// openSigned opens a REST catalog whose requests are signed with SigV4. Only the library's options can pass credentials.
func openSigned(ctx context.Context, name string, p iceberg.Properties) (backend, error) {
	config, err := awsconfig.LoadDefaultConfig(ctx)
	if err != nil {
		return nil, err
	}
	config.Region = cmp.Or(config.Region, p["s3.region"], p["client.region"])
	if own := keysIn(p, "rest."); own.Value.HasKeys() {
		config.Credentials = own
	} else if ofStorage := keysIn(p, "s3."); ofStorage.Value.HasKeys() {
		config.Credentials = withFallback(config.Credentials, ofStorage.Value)
	}

	options := append(firstRequestOptions(p),
		sigv4.WithAWSConfig(config), rest.WithSigV4RegionSvc(p["rest.signing-region"], p["rest.signing-name"]))
	opened, err := rest.NewCatalog(ctx, name, p["uri"], options...)
	return fullHistory{opened}, err
}

func keysIn(p iceberg.Properties, prefix string) credentials.StaticCredentialsProvider {
	return credentials.NewStaticCredentialsProvider(
		p[prefix+"access-key-id"], p[prefix+"secret-access-key"], p[prefix+"session-token"])
}

// withFallback returns the credentials of the machine, or keys while it has none.
func withFallback(machine aws.CredentialsProvider, keys aws.Credentials) aws.CredentialsProvider {
	const lookAgainAfter = 15 * time.Minute
	return aws.NewCredentialsCache(aws.CredentialsProviderFunc(func(ctx context.Context) (aws.Credentials, error) {
		if found, err := machine.Retrieve(ctx); err == nil {
			return found, nil
		}
		keys.CanExpire, keys.Expires = true, time.Now().Add(lookAgainAfter)
		return keys, nil
	}))
}

// IsS3Tables reports whether a catalog is that of Amazon S3 Tables, at its own address or at Glue's.
func IsS3Tables(p iceberg.Properties) bool {
	return strings.Contains(p["warehouse"], ":s3tables:") || strings.Contains(p["warehouse"], ":s3tablescatalog/")
}

// IsManaged reports whether the storage removes files and snapshots by itself, and lets nobody else list or delete files.
// Amazon S3 Tables does.
func (t *Table) IsManaged() bool {
	location, err := url.Parse(t.Location())
	return err == nil && strings.HasSuffix(location.Host, "--table-s3")
}
