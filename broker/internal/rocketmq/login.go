package rocketmq

import (
	"crypto/hmac"
	"crypto/sha1"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"time"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/penstockio/penstock/broker/internal/serving"
	"github.com/penstockio/penstock/internal/access"
)

const (
	// signatureScheme begins the metadata authorization, and is the mechanism in the audit log.
	signatureScheme = "MQv2-HMAC-SHA1"

	// dateTimeLayout looks like UTC, but most clients write their local time into it.
	dateTimeLayout = "20060102T150405Z"
)

// claim is what the metadata of a request says about its sender.
type claim struct{ clientID, authorization, dateTime string }

// loginResult is who has sent the last request of a connection. A client's claim changes once a second at most, so most
// requests need no check of their own.
type loginResult struct {
	claim   claim
	version uint64    // of the users, ACLs and quotas
	until   time.Time // zero: it does not expire

	session *access.Session
	limits  serving.Quotas
}

// logIn returns who the caller is.
func (c *caller) logIn() (*loginResult, error) {
	s := c.server
	result := loginResult{claim: claim{clientID: c.clientID}, version: s.Access.Version()}
	if !s.Access.IsOpen() { // otherwise no key exists, and clients that were given one work all the same
		result.claim.authorization, result.claim.dateTime = c.metadata(authorizationKey), c.metadata(dateTimeKey)
	}

	last := c.conn.lastLogin.Load()
	if last != nil && last.claim == result.claim && last.version == result.version && !hasPassed(last.until) {
		return last, nil
	}
	return c.authenticate(result)
}

func hasPassed(t time.Time) bool { return !t.IsZero() && time.Now().After(t) }

// authenticate checks the claim of a result, and completes that. A signature counts before a certificate.
func (c *caller) authenticate(result loginResult) (_ *loginResult, err error) {
	s, from := c.server, c.conn.origin
	user, signature := parseAuthorization(result.claim.authorization)
	switch {
	case s.Access.RefusalOf(from) != nil:
		if result.session, err = s.config.Logins.WithoutUsers(from, c.hasSignedWith); err != nil {
			err = refuse(v2.Code_UNAUTHORIZED, "%v", err)
		}
	case user != "":
		result.session, result.until, err = s.checkSignature(from, user, signature, result.claim.dateTime)
	case len(c.conn.certificates) > 0:
		result.until = c.conn.certificates[0].NotAfter
		if result.session, err = s.config.Logins.Certificate(from, c.conn.certificates[0]); err != nil {
			err = errBadCredentials
		}
	case s.allowsAnonymous():
		result.session = s.Access.NewSession(from, access.Identity{User: access.Anonymous})
	default:
		s.metrics.Refuse(serving.RefusedNoLogin)
		s.config.Logins.Refuse(from, "", "the client has sent a request without credentials")
		c.conn.noteUnidentified()
		return nil, refuse(v2.Code_UNAUTHORIZED, "the broker has users, so the client needs an access key: "+
			"penstock user access-key create USER")
	}
	if err != nil {
		s.metrics.Refuse(serving.RefusedLogin)
		c.conn.noteUnidentified()
		c.pause(s.config.FailedLoginDelay)
		return nil, err
	}

	name := result.session.User
	if name != access.Anonymous && !s.connections.CountFor(name, c.conn, s.config.ConnectionsPerUser) {
		s.metrics.Refuse(serving.RefusedUserConnections)
		c.conn.noteUnidentified()
		return nil, refuse(v2.Code_TOO_MANY_REQUESTS, "the user has too many connections (max.connections.per.user)")
	}
	result.limits = s.Access.ClientLimits(name, c.clientID)
	c.conn.lastLogin.Store(&result)
	c.conn.endPendingLogin()
	return &result, nil
}

// allowsAnonymous reports whether requests without credentials are served.
func (s *Server) allowsAnonymous() bool { return s.config.AllowsAnonymous || s.Access.IsOpen() }

var errBadCredentials = refuse(v2.Code_UNAUTHORIZED, "the credentials are not valid")

// parseAuthorization returns the parts of a text such as this one, where /REGION/SERVICE may be missing:
//
//	MQv2-HMAC-SHA1 Credential=USER/REGION/SERVICE, SignedHeaders=x-mq-date-time, Signature=HEX
//
// The user is "" if there is none. Go's client sends that if its credentials are empty.
func parseAuthorization(text string) (user string, signature []byte) {
	for part := range strings.SplitSeq(strings.TrimPrefix(text, signatureScheme), ",") {
		switch name, value, _ := strings.Cut(strings.TrimSpace(part), "="); name {
		case "Credential":
			user, _, _ = strings.Cut(value, "/")
		case "Signature":
			signature, _ = hex.DecodeString(value) // what is no hexadecimal matches no secret
		}
	}
	return user, signature
}

// checkSignature returns the session of a user who has signed a time, and until when that signature is accepted.
func (s *Server) checkSignature(
	from access.Origin, user string, signature []byte, dateTime string,
) (*access.Session, time.Time, error) {
	signedAt, err := time.Parse(dateTimeLayout, dateTime)
	if err != nil || time.Since(signedAt).Abs() > s.config.MaxClockSkew {
		why := fmt.Sprintf("the signed time %.30q is not within %v of the broker's (rocketmq.signature.max.skew.ms)",
			dateTime, s.config.MaxClockSkew)
		s.config.Logins.Refuse(from, signatureScheme, why)
		return nil, time.Time{}, refuse(v2.Code_UNAUTHORIZED, "%s", why)
	}

	session, err := s.config.Logins.AccessKey(from, signatureScheme, user, func(sealed string) error {
		secret, err := s.config.OpenAccessKey(user, sealed)
		if err != nil {
			s.failureLog.Log(s.log, slog.LevelError, "an access key can't be read; create it again", "user", user, "error", err)
			return errors.New("the access key can't be unsealed")
		}
		if !isSignature(signature, dateTime, secret) {
			return errors.New("the signature is wrong")
		}
		return nil
	})
	if err != nil {
		return nil, time.Time{}, errBadCredentials
	}
	return session, signedAt.Add(s.config.MaxClockSkew), nil
}

// hasSignedWith reports whether the caller has signed its request with a secret.
func (c *caller) hasSignedWith(secret string) bool {
	_, signature := parseAuthorization(c.metadata(authorizationKey))
	return isSignature(signature, c.metadata(dateTimeKey), secret)
}

func isSignature(signature []byte, dateTime, secret string) bool {
	mac := hmac.New(sha1.New, []byte(secret))
	mac.Write([]byte(dateTime))
	return hmac.Equal(mac.Sum(nil), signature)
}
