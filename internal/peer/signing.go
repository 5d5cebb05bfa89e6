package peer

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha1" //nolint:gosec // an HMAC with SHA-1 is still safe, and Java's workers may be configured to use it
	"crypto/sha256"
	"crypto/sha512"
	"encoding/base64"
	"hash"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/penstockio/penstock/internal/errs"
)

// The headers of a signed call.
const (
	SignatureHeader = "X-Connect-Authorization"
	AlgorithmHeader = "X-Connect-Request-Signature-Algorithm"
)

// hashes has the hash function of each algorithm, by the name of the algorithm in Java.
var hashes = map[string]func() hash.Hash{
	"HmacSHA1":   sha1.New,
	"HmacSHA224": sha256.New224,
	"HmacSHA256": sha256.New,
	"HmacSHA384": sha512.New384,
	"HmacSHA512": sha512.New,
}

// Algorithms returns the names of the supported algorithms, sorted.
func Algorithms() []string { return slices.Sorted(maps.Keys(hashes)) }

// Signing describes how calls between workers are signed. It has the values of the keys inter.worker.*.
type Signing struct {
	KeyAlgorithm string        // of new keys; it determines their size if KeyBits is 0
	KeyBits      int           // size of new keys
	KeyTTL       time.Duration // after which the leader makes a new key; 0 means never

	Algorithm string   // with which this worker signs
	Accepted  []string // algorithms with which others may sign
}

// Default is how Kafka Connect's workers sign unless they are configured otherwise.
var Default = Signing{
	KeyAlgorithm: "HmacSHA256",
	KeyTTL:       time.Hour,
	Algorithm:    "HmacSHA256",
	Accepted:     []string{"HmacSHA256"},
}

// Key is a session key. The leader makes it and writes it to the config topic, from which all workers read it.
type Key struct {
	Secret    []byte
	Algorithm string
	Created   time.Time
}

// NewKey returns a new random key.
func (s Signing) NewKey(now time.Time) Key {
	secret := make([]byte, s.keySize())
	_, _ = rand.Read(secret) // never fails
	return Key{Secret: secret, Algorithm: s.KeyAlgorithm, Created: now}
}

// keySize returns the size of new keys in bytes.
func (s Signing) keySize() int {
	if s.KeyBits > 0 {
		return (s.KeyBits + 7) / 8
	}
	return hashes[s.KeyAlgorithm]().Size()
}

// Expires returns when a key has to be replaced. For a key of another algorithm or size than new ones have,
// that is the zero time.
func (s Signing) Expires(k Key) time.Time {
	if len(k.Secret) != s.keySize() || k.Algorithm != s.KeyAlgorithm {
		return time.Time{}
	}
	if s.KeyTTL == 0 {
		return k.Created.AddDate(100, 0, 0)
	}
	return k.Created.Add(s.KeyTTL)
}

// Sign adds the headers that prove that the sender of body has the key.
func (s Signing) Sign(k Key, header http.Header, body []byte) {
	header.Set(SignatureHeader, base64.StdEncoding.EncodeToString(signature(s.Algorithm, k, body)))
	header.Set(AlgorithmHeader, s.Algorithm)
}

// SignedBody is the body of a call from another worker, with a signature that has not been verified yet.
type SignedBody struct {
	Body      []byte
	Signature string // base64
	Algorithm string
}

// NewSignedBody returns the body of a call with the signature from its headers.
func NewSignedBody(header http.Header, body []byte) SignedBody {
	return SignedBody{Body: body, Signature: header.Get(SignatureHeader), Algorithm: header.Get(AlgorithmHeader)}
}

// Verify returns an error unless the sender of a body has the key. The key is the zero Key if none has been read yet.
func (s Signing) Verify(k Key, signed SignedBody) error {
	given, algorithm := signed.Signature, signed.Algorithm
	switch {
	case given == "" || algorithm == "":
		return errs.Errorf(errs.Invalid, "This request is for workers of the group alone and must be signed")
	case !slices.Contains(s.Accepted, algorithm):
		return errs.Errorf(errs.Invalid, "This worker does not accept the signature algorithm %s, only %s",
			algorithm, strings.Join(s.Accepted, ", "))
	case k.Secret == nil:
		return errs.Errorf(errs.NotReady, "This worker has not read the group's session key yet")
	}

	decoded, err := base64.StdEncoding.DecodeString(given)
	if err != nil || !hmac.Equal(decoded, signature(algorithm, k, signed.Body)) {
		return errs.Errorf(errs.Forbidden, "The request's signature does not hold: it was made with another session key")
	}
	return nil
}

func signature(algorithm string, k Key, body []byte) []byte {
	mac := hmac.New(hashes[algorithm], k.Secret)
	_, _ = mac.Write(body) // never fails
	return mac.Sum(nil)
}
