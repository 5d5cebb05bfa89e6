package gcs_test

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"github.com/penstockio/penstock/internal/objstore"
	"github.com/penstockio/penstock/internal/objstore/gcs"
)

//tier:norace The client is that of a library, which takes long to compile a second time.

// No emulator checks credentials, so this server stands in for both the store and the issuer of tokens.
func TestAnExpiredTokenIsRenewedAndARevokedKeyIsRefused(t *testing.T) {
	var issued, oldestValid atomic.Int32
	var isRevoked atomic.Bool
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var token int32
		_, _ = fmt.Sscanf(r.Header.Get("Authorization"), "Bearer t%d", &token)
		switch {
		case r.URL.Path == "/token" && isRevoked.Load():
			http.Error(w, `{"error":"invalid_grant"}`, http.StatusBadRequest)
		case r.URL.Path == "/token":
			fmt.Fprintf(w, `{"access_token":"t%d","token_type":"Bearer","expires_in":3600}`, issued.Add(1))
		case token < max(oldestValid.Load(), 1):
			w.WriteHeader(http.StatusUnauthorized)
		}
	}))
	defer server.Close()
	b, err := gcs.New("lake", gcs.Options{Endpoint: server.URL, Key: newKey(t, server.URL+"/token"), Transport: server.Client().Transport})
	if err != nil {
		t.Fatal(err)
	}

	firstErr := errors.Join(b.Delete(t.Context(), "a"), b.Delete(t.Context(), "a"))
	oldestValid.Store(2)
	expiredErr := b.Delete(t.Context(), "a")
	oldestValid.Store(3)
	isRevoked.Store(true)
	revokedErr := b.Delete(t.Context(), "a")

	if firstErr != nil || expiredErr != nil || issued.Load() != 2 {
		t.Errorf("%d tokens were issued, and the errors are %v and %v", issued.Load(), firstErr, expiredErr)
	}
	if !errors.Is(revokedErr, objstore.ErrDenied) {
		t.Errorf("with a revoked key the error is %v", revokedErr)
	}
}

func newKey(t *testing.T, issuer string) []byte {
	private, err := rsa.GenerateKey(rand.Reader, 1024)
	if err != nil {
		t.Fatal(err)
	}
	key, _ := json.Marshal(map[string]string{
		"type":         "service_account",
		"client_email": "penstock@example.com",
		"token_uri":    issuer,
		"private_key":  string(pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(private)})),
	})
	return key
}
