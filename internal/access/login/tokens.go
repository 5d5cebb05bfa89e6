package login

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"

	"github.com/penstockio/penstock/internal/access"
)

// The settings for tokens. All but the last two are Kafka's.
const (
	JWKSKey          = "sasl.oauthbearer.jwks.endpoint.url"
	issuerKey        = "sasl.oauthbearer.expected.issuer"
	audienceKey      = "sasl.oauthbearer.expected.audience"
	clockSkewKey     = "sasl.oauthbearer.clock.skew.seconds"
	userClaimKey     = "sasl.oauthbearer.sub.claim.name"
	refreshKey       = "sasl.oauthbearer.jwks.endpoint.refresh.ms"
	rolesClaimKey    = "sasl.oauthbearer.roles.claim.name"
	jwksAuthorityKey = "sasl.oauthbearer.jwks.endpoint.ca.location"
)

// TokenKeys lists the settings that NewTokens reads.
var TokenKeys = []string{
	JWKSKey, issuerKey, audienceKey, clockSkewKey, userClaimKey, refreshKey, rolesClaimKey, jwksAuthorityKey,
}

// Limits of a token.
const (
	maxTokenBytes = 16 << 10
	maxTokenRoles = 200
)

// algorithms are those with a public key. With the others, whoever can verify a token could also make one.
var algorithms = []jose.SignatureAlgorithm{
	jose.RS256, jose.RS384, jose.RS512, jose.PS256, jose.PS384, jose.PS512, jose.ES256, jose.ES384, jose.ES512, jose.EdDSA,
}

// Tokens verifies the JSON Web Tokens of one issuer. It is safe for concurrent use.
type Tokens struct {
	keys       *keySet
	issuer     string
	audiences  []string
	clockSkew  time.Duration
	userClaim  string
	rolesClaim string
}

// NewTokens returns a verifier for the settings in TokenKeys, or nil if they name no issuer. It fetches the issuer's keys
// when the first token comes.
func NewTokens(settings map[string]string, log *slog.Logger) (*Tokens, error) {
	get := func(key string) string { return strings.TrimSpace(settings[key]) }
	if get(JWKSKey) == "" {
		if i := slices.IndexFunc(TokenKeys, func(key string) bool { return get(key) != "" }); i >= 0 {
			return nil, fmt.Errorf("%s needs %s", TokenKeys[i], JWKSKey)
		}
		return nil, nil
	}

	t := &Tokens{issuer: get(issuerKey), userClaim: cmp.Or(get(userClaimKey), "sub"), rolesClaim: get(rolesClaimKey)}
	t.audiences = strings.FieldsFunc(get(audienceKey), func(r rune) bool { return r == ',' || r == ' ' })
	if t.issuer == "" || len(t.audiences) == 0 {
		return nil, fmt.Errorf("%s needs %s and %s; without them, tokens for other services would be accepted",
			JWKSKey, issuerKey, audienceKey)
	}

	seconds, err := strconv.ParseUint(cmp.Or(get(clockSkewKey), "30"), 10, 16)
	if err != nil {
		return nil, fmt.Errorf("%s must be a number of seconds, not %q", clockSkewKey, get(clockSkewKey))
	}
	t.clockSkew = time.Duration(seconds) * time.Second

	refresh, err := strconv.ParseUint(cmp.Or(get(refreshKey), "3600000"), 10, 32)
	if err != nil {
		return nil, fmt.Errorf("%s must be a number of milliseconds, not %q", refreshKey, get(refreshKey))
	}
	t.keys, err = newKeySet(get(JWKSKey), get(jwksAuthorityKey), time.Duration(refresh)*time.Millisecond, log)
	return t, err
}

// verify returns who a token is for. An error never quotes the token.
func (t *Tokens) verify(ctx context.Context, text string) (identity access.Identity, err error) {
	if len(text) > maxTokenBytes {
		return identity, fmt.Errorf("the token has more than %d bytes", maxTokenBytes)
	}
	token, err := jwt.ParseSigned(text, algorithms)
	if err != nil {
		return identity, errors.New("it is no JSON Web Token that is signed with RSA, ECDSA or EdDSA")
	}

	// Keys and addresses of keys in the token's own header are never looked at.
	keys, err := t.keys.find(ctx, token.Headers[0].KeyID)
	if err != nil {
		return identity, err
	}
	var registered jwt.Claims
	var claims map[string]any
	isSignedBy := func(key jose.JSONWebKey) bool { return token.Claims(key, &registered, &claims) == nil }
	if !slices.ContainsFunc(keys, isSignedBy) {
		return identity, errors.New("the token is not signed with a key of the issuer")
	}

	identity.User, _ = claims[t.userClaim].(string)
	if registered.Expiry == nil {
		return identity, errors.New("the token does not say when it expires")
	}
	expected := jwt.Expected{Issuer: t.issuer, AnyAudience: t.audiences}
	if err := registered.ValidateWithLeeway(expected, t.clockSkew); err != nil {
		return identity, errors.New(strings.TrimPrefix(err.Error(), "go-jose/go-jose/jwt: "))
	}

	identity.Until = registered.Expiry.Time().Add(t.clockSkew)
	if identity.Roles = t.rolesIn(claims); len(identity.Roles) > maxTokenRoles {
		return identity, fmt.Errorf("the token has more than %d roles", maxTokenRoles) // to drop some could drop denials
	}
	return identity, nil
}

// rolesIn returns the roles in a claim, which is a list or a text with spaces. Its name may be a path, such as
// realm_access.roles.
func (t *Tokens) rolesIn(claims map[string]any) (roles []string) {
	if t.rolesClaim == "" {
		return nil
	}

	claim, exists := claims[t.rolesClaim]
	if !exists {
		claim = claims
		for name := range strings.SplitSeq(t.rolesClaim, ".") {
			object, _ := claim.(map[string]any)
			claim = object[name]
		}
	}

	if text, isText := claim.(string); isText {
		return strings.Fields(text)
	}
	list, _ := claim.([]any)
	for _, item := range list {
		if role, isText := item.(string); isText {
			roles = append(roles, role)
		}
	}
	return roles
}
