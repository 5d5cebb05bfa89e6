package login

import (
	"context"
	"strings"

	"github.com/penstockio/penstock/internal/access"
)

// The mechanisms of SASL besides those of SCRAM.
const (
	Plain       = "PLAIN"
	OAuthBearer = "OAUTHBEARER"
)

// Mechanisms lists the mechanisms of SASL that an Exchange can have.
var Mechanisms = []string{Plain, string(access.SCRAMSHA256), string(access.SCRAMSHA512), OAuthBearer}

// Exchange is the server's side of one SASL login.
type Exchange interface {
	// Step takes a message of the client, and returns the answer. The session is nil until the login is complete. After that,
	// or after an error, Step must not be called again.
	Step(ctx context.Context, message []byte) (answer []byte, session *access.Session, err error)
}

// NewExchange begins a login with one of the Mechanisms.
func (a *Authenticator) NewExchange(from access.Origin, mechanism string) Exchange {
	switch mechanism {
	case Plain:
		return &plainExchange{a, from}
	case OAuthBearer:
		return &bearerExchange{logins: a, from: from}
	}
	return &scramExchange{logins: a, from: from, mechanism: access.Mechanism(mechanism)}
}

const (
	malformed   = "the client's message is malformed"
	anotherUser = "the client has asked to act as another user"
)

// plainExchange is a login by RFC 4616.
type plainExchange struct {
	logins *Authenticator
	from   access.Origin
}

func (e *plainExchange) Step(ctx context.Context, message []byte) ([]byte, *access.Session, error) {
	parts := strings.SplitN(string(message), "\x00", 4)
	if len(parts) != 3 {
		return nil, nil, e.logins.fail(e.from, access.Identity{Mechanism: Plain}, malformed)
	}

	actsAs, user, password := parts[0], parts[1], parts[2]
	if actsAs != "" && actsAs != user {
		return nil, nil, e.logins.fail(e.from, access.Identity{Mechanism: Plain}, anotherUser)
	}
	session, err := e.logins.Password(ctx, e.from, Plain, user, password)
	return nil, session, err
}

// bearerExchange is a login by RFC 7628. A token that is refused gets an answer in JSON, and the login fails only when the
// client has confirmed that.
type bearerExchange struct {
	logins  *Authenticator
	from    access.Origin
	refusal error
}

func (e *bearerExchange) Step(ctx context.Context, message []byte) ([]byte, *access.Session, error) {
	if e.refusal != nil {
		return nil, nil, e.refusal
	}

	actsAs, token, ok := parseBearerMessage(string(message))
	if !ok {
		return nil, nil, e.logins.fail(e.from, access.Identity{Mechanism: OAuthBearer}, malformed)
	}
	session, err := e.logins.Token(ctx, e.from, OAuthBearer, token)
	if err != nil {
		e.refusal = err
		return []byte(`{"status":"invalid_token"}`), nil, nil
	}

	if actsAs != "" && actsAs != session.User {
		return nil, nil, e.logins.fail(e.from, session.Identity, anotherUser)
	}
	return nil, session, nil
}

// parseBearerMessage parses n,[a=user],^Aauth=Bearer token^A[key=value^A]^A.
func parseBearerMessage(message string) (actsAs, token string, ok bool) {
	actsAs, rest, ok := cutGS2Header(message)
	if !ok || !strings.HasPrefix(rest, "\x01") || !strings.HasSuffix(rest, "\x01\x01") {
		return "", "", false
	}

	for pair := range strings.SplitSeq(rest, "\x01") {
		if value, isAuth := strings.CutPrefix(pair, "auth="); isAuth {
			scheme, token, _ := strings.Cut(value, " ")
			return actsAs, strings.TrimSpace(token), strings.EqualFold(scheme, "bearer")
		}
	}
	return "", "", false
}

// cutGS2Header parses the beginning of a first message (RFC 5801). It refuses channel binding, which Kafka does not have.
func cutGS2Header(message string) (actsAs, rest string, ok bool) {
	parts := strings.SplitN(message, ",", 3)
	if len(parts) != 3 || parts[0] != "n" && parts[0] != "y" {
		return "", "", false
	}

	actsAs, hasName := strings.CutPrefix(parts[1], "a=")
	return unescapeName(actsAs), parts[2], hasName || parts[1] == ""
}

var unescapeName = strings.NewReplacer("=2C", ",", "=3D", "=").Replace
