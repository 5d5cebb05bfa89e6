package testenv

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"encoding/json"
	"maps"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
)

// Issuer signs JSON Web Tokens with any claims, also wrong ones, and serves its public key.
type Issuer struct {
	*httptest.Server
	t testing.TB

	mu  sync.Mutex
	key jose.JSONWebKey
}

// NewIssuer starts an issuer, which runs until the test ends.
func NewIssuer(t testing.TB) *Issuer {
	t.Helper()
	i := &Issuer{t: t}
	i.RotateKey()
	i.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		i.mu.Lock()
		defer i.mu.Unlock()
		_ = json.NewEncoder(w).Encode(jose.JSONWebKeySet{Keys: []jose.JSONWebKey{i.key.Public()}})
	}))
	t.Cleanup(i.Close)
	return i
}

// RotateKey replaces the issuer's key.
func (i *Issuer) RotateKey() {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		i.t.Fatal(err)
	}

	i.mu.Lock()
	defer i.mu.Unlock()
	i.key = jose.JSONWebKey{Key: key, KeyID: rand.Text(), Algorithm: string(jose.ES256), Use: "sig"}
}

// Settings returns the settings of a server that accepts the issuer's tokens, each with a prefix.
func (i *Issuer) Settings(prefix string) map[string]string {
	prefix += "sasl.oauthbearer."
	return map[string]string{
		prefix + "jwks.endpoint.url":  i.URL,
		prefix + "expected.issuer":    i.URL,
		prefix + "expected.audience":  "penstock",
		prefix + "roles.claim.name":   "roles",
		prefix + "clock.skew.seconds": "0",
	}
}

// Token returns a token for a user that is valid for an hour. The claims replace its own, and nil removes one.
func (i *Issuer) Token(user string, claims map[string]any) string {
	i.t.Helper()
	all := map[string]any{"sub": user, "iss": i.URL, "aud": "penstock", "exp": time.Now().Add(time.Hour).Unix()}
	maps.Copy(all, claims)
	maps.DeleteFunc(all, func(_ string, value any) bool { return value == nil })

	i.mu.Lock()
	defer i.mu.Unlock()
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.ES256, Key: i.key}, nil)
	if err != nil {
		i.t.Fatal(err)
	}
	token, err := jwt.Signed(signer).Claims(all).Serialize()
	if err != nil {
		i.t.Fatal(err)
	}
	return token
}
