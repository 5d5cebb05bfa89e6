package objects

import (
	"encoding/base64"
	"errors"
	"fmt"
	"strings"

	"github.com/minio/minio-go/v7/pkg/encrypt"

	"github.com/penstockio/penstock/connectors/internal/buckets"
	"github.com/penstockio/penstock/internal/objstore/s3"
)

// s3Keys returns the settings for S3 of a connector whose settings have a prefix.
func s3Keys(prefix string) buckets.Keys {
	return buckets.Keys{
		Endpoint:    prefix + "s3.endpoint",
		Credentials: prefix + "s3.access-key-id",
		Encryption:  prefix + "s3.sse.type",
		KMSKey:      prefix + "s3.sse.key",
	}
}

// CheckEncryption returns a ConfigError unless a user's values of s3.sse.type and s3.sse.key can be used. Unlike a catalog, a
// user can't name a customer's key there, which would be a secret.
func CheckEncryption(keyPrefix, kind, kmsKey string) error {
	_, err := s3Keys(keyPrefix).ParseEncryption(kind, kmsKey)
	return err
}

// encryption returns the server-side encryption of S3 that the user or a catalog asks for, or nil.
func (p Properties) encryption() (encrypt.ServerSide, error) {
	kind, key := p["s3.sse.type"], p["s3.sse.key"]
	if strings.EqualFold(kind, "custom") {
		const keyBytes = 32
		decoded, err := base64.StdEncoding.DecodeString(key)
		if err != nil || len(decoded) != keyBytes {
			return nil, errors.New("the catalog's s3.sse.key is not 32 bytes in base64. Correct it in the catalog")
		}
		return encrypt.NewSSEC(decoded)
	}

	encryption, err := s3.ParseEncryption(kind, key)
	switch {
	case errors.Is(err, s3.ErrUnusedKMSKey): // the other clients of a catalog ignore such a key
		return s3.ParseEncryption(kind, "")
	case err != nil:
		return nil, fmt.Errorf("the catalog asks for the encryption s3.sse.type=%.40q, which is not supported. "+
			"Let it ask for s3, kms, dsse-kms or custom", kind)
	}
	return encryption, nil
}
