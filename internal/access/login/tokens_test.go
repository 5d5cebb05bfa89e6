package login

import (
	"encoding/base64"
	"log/slog"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"

	"github.com/penstockio/penstock/internal/format/textfile/textfiletest"
	"github.com/penstockio/penstock/internal/test/testenv"
)

func newTokens(t *testing.T, settings map[string]string) *Tokens {
	t.Helper()
	tokens, err := NewTokens(settings, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	return tokens
}

func TestOnlyValidTokensOfTheIssuerAreAccepted(t *testing.T) {
	issuer := testenv.NewIssuer(t)
	a := newAuthenticator(t, Config{Tokens: newTokens(t, issuer.Settings(""))}, nil)
	good, ofAnn := strings.Split(issuer.Token("bob", nil), "."), strings.Split(issuer.Token("ann", nil), ".")
	unsigned := base64.RawURLEncoding.EncodeToString([]byte(`{"alg":"none"}`))
	withSecret, _ := jose.NewSigner(jose.SigningKey{Algorithm: jose.HS256, Key: make([]byte, 32)}, nil)
	symmetric, _ := jwt.Signed(withSecret).Claims(map[string]any{"sub": "ann"}).Serialize()

	if session, err := a.Token(t.Context(), from, "bearer", strings.Join(good, ".")); err != nil || session.User != "bob" {
		t.Fatal(err)
	}
	for name, token := range map[string]string{
		"expired":                issuer.Token("bob", map[string]any{"exp": time.Now().Add(-2 * time.Second).Unix()}),
		"without an end":         issuer.Token("bob", map[string]any{"exp": nil}),
		"not valid yet":          issuer.Token("bob", map[string]any{"nbf": time.Now().Add(time.Hour).Unix()}),
		"for another service":    issuer.Token("bob", map[string]any{"aud": "other"}),
		"without an audience":    issuer.Token("bob", map[string]any{"aud": nil}),
		"naming another issuer":  issuer.Token("bob", map[string]any{"iss": "other"}),
		"without a user":         issuer.Token("", nil),
		"for any user":           issuer.Token("*", nil),
		"too large":              issuer.Token("bob", map[string]any{"x": strings.Repeat("x", maxTokenBytes)}),
		"signed by another":      testenv.NewIssuer(t).Token("bob", map[string]any{"iss": issuer.URL}),
		"with other claims":      good[0] + "." + ofAnn[1] + "." + good[2],
		"without a signature":    unsigned + "." + good[1] + ".",
		"signed with any secret": symmetric,
	} {
		if _, err := a.Token(t.Context(), from, "bearer", token); err == nil {
			t.Errorf("a token %s was accepted", name)
		}
	}
}

func TestNewKeysAreFetchedButNotForEachTokenAndOldOnesOutlastTheIssuer(t *testing.T) {
	issuer := testenv.NewIssuer(t)
	tokens := newTokens(t, issuer.Settings(""))
	isAccepted := func() bool {
		_, err := tokens.verify(t.Context(), issuer.Token("bob", nil))
		return err == nil
	}
	letTimePass := func() {
		tokens.keys.mu.Lock()
		defer tokens.keys.mu.Unlock()
		earlier := time.Now().Add(-2 * time.Hour)
		tokens.keys.triedAt, tokens.keys.fetchedAt = earlier, earlier
	}
	if !isAccepted() {
		t.Fatal("the first token was refused")
	}

	issuer.RotateKey()
	if isAccepted() {
		t.Error("an unknown key was fetched at once")
	}
	letTimePass()
	if !isAccepted() {
		t.Error("the new key was not fetched")
	}

	ofRemovedKey := issuer.Token("bob", nil)
	issuer.RotateKey()
	letTimePass()
	if _, err := tokens.verify(t.Context(), ofRemovedKey); err == nil {
		t.Error("a key that the issuer has removed serves after its time")
	}

	issuer.Close()
	letTimePass()
	if _, fetching := tokens.keys.findKnown(""); fetching != nil {
		<-fetching
	}
	if !isAccepted() {
		t.Error("a known key does not serve while the issuer is away")
	}
}

func TestRolesAreFoundInListsTextsAndNestedClaims(t *testing.T) {
	for name, claims := range map[string]map[string]any{
		"roles":                   {"roles": []any{"a", 1, "b"}},
		"scope":                   {"scope": "a b"},
		"realm_access.roles":      {"realm_access": map[string]any{"roles": []any{"a", "b"}}},
		"https://example.com/rls": {"https://example.com/rls": []any{"a", "b"}},
	} {
		if roles := (&Tokens{rolesClaim: name}).rolesIn(claims); !slices.Equal(roles, []string{"a", "b"}) {
			t.Errorf("%s: %v", name, roles)
		}
	}
}

func TestUnsafeSettingsForTokensAreRefused(t *testing.T) {
	for key, value := range map[string]string{JWKSKey: "http://login.example.com/keys", issuerKey: "", audienceKey: "", clockSkewKey: "-1"} {
		settings := map[string]string{JWKSKey: "https://login.example.com/keys", issuerKey: "i", audienceKey: "a", key: value}

		if _, err := NewTokens(settings, nil); err == nil || !strings.Contains(err.Error(), key) {
			t.Errorf("%s=%s: %v", key, value, err)
		}
	}
}

func TestAFileOfKeysIsReadHoweverItWasSaved(t *testing.T) {
	const keys = `{"keys": [{"kty": "OKP", "crv": "Ed25519", "x": "11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo"}]}` + "\n"
	for form, path := range textfiletest.Files(t, "keys.json", keys) {
		set := keySet{address: &url.URL{Scheme: "file", Path: path}}
		if got, err := set.fetch(); err != nil || len(got) != 1 {
			t.Errorf("%s: got %v, %v", form, got, err)
		}
	}
}
