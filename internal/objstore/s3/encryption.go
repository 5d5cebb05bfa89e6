package s3

import (
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/minio/minio-go/v7/pkg/encrypt"
)

// The errors of [ParseEncryption]. They quote no value, since somebody may have put a secret there.
var (
	ErrEncryptionKind = errors.New("the kind of encryption must be AES256, aws:kms or aws:kms:dsse")
	ErrUnusedKMSKey   = errors.New("a key needs the encryption aws:kms or aws:kms:dsse")
)

const dualLayerKind = "aws:kms:dsse"

// ParseEncryption returns the server-side encryption of a kind, or nil for none. A kind is a value of the header
// x-amz-server-side-encryption, or Iceberg's name for that value. An empty kmsKey stands for the account's default key.
// A key that would not be used is an error, because the user would rely on it.
func ParseEncryption(kind, kmsKey string) (encryption encrypt.ServerSide, err error) {
	switch strings.ToLower(kind) {
	case "aws:kms", "kms":
		return encrypt.NewSSEKMS(kmsKey, nil)
	case dualLayerKind, "dsse-kms":
		encryption, err = encrypt.NewSSEKMS(kmsKey, nil)
		return dualLayer{encryption}, err
	case "aes256", "s3":
		encryption = encrypt.NewSSE()
	case "", "none":
	default:
		return nil, ErrEncryptionKind
	}

	if kmsKey != "" {
		return nil, ErrUnusedKMSKey
	}
	return encryption, nil
}

// dualLayer is DSSE-KMS, which differs from SSE-KMS only in the name of the algorithm.
type dualLayer struct{ encrypt.ServerSide }

func (d dualLayer) Marshal(h http.Header) {
	d.ServerSide.Marshal(h)
	h.Set(encrypt.SseGenericHeader, dualLayerKind)
}

// EncryptionSettings are what the user calls the arguments of [ParseEncryption].
type EncryptionSettings struct{ Kind, KMSKey string }

// advise adds to a denied upload what a policy of the bucket may demand. S3 does not say which condition has failed.
func (s EncryptionSettings) advise(denial error, encryption encrypt.ServerSide) error {
	switch {
	case s.Kind == "":
		return denial
	case encryption == nil:
		return fmt.Errorf("%w (if the bucket's policy demands server-side encryption, set %s to AES256 or aws:kms, and name "+
			"a KMS key in %s)", denial, s.Kind, s.KMSKey)
	}
	return fmt.Errorf("%w (the bucket's policy may demand other values of %s and %s, and a KMS key needs the privileges "+
		"kms:GenerateDataKey and kms:Decrypt)", denial, s.Kind, s.KMSKey)
}
