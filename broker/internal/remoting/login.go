package remoting

import (
	"context"
	"crypto/hmac"
	"crypto/sha1"
	"encoding/base64"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/penstockio/penstock/broker/internal/remoting/wire"
	"github.com/penstockio/penstock/broker/internal/serving"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/wait"
)

const (
	fieldAccessKey = "AccessKey"
	fieldSignature = "Signature"

	signatureMechanism = "HMAC-SHA1" // in the audit log

	// maxFailedLogins is after how many refused requests in a row a connection is closed.
	maxFailedLogins = 16

	// Clients up to this version, 4.9.3, add the field of a query by id after they have signed.
	lastVersionWithUnsignedField = 399
)

// login is who has sent the last request of a connection. It is never modified.
type login struct {
	*access.Session
	limits serving.Quotas
	pools  *pools

	// It holds for further requests while these are the same, and while their signatures fit the secret.
	accessKey, clientID string
	version             uint64 // of the users, ACLs and quotas
	secret              []byte
}

// owner returns the user for whom memory counts, which is "" for a super user.
func (l *login) owner() string {
	if l.IsUnrestricted() {
		return ""
	}
	return l.User
}

// allowsAnonymous reports whether requests without credentials are served.
func (s *Server) allowsAnonymous() bool { return s.config.AllowsAnonymous || s.Access.IsOpen() }

// logIn returns who has sent a request.
func (c *connection) logIn(f *wire.Frame) (*login, error) {
	s := c.server
	claim := login{clientID: c.clientID, version: s.Access.Version()}
	if !s.Access.IsOpen() { // otherwise no key exists, and clients that were given one work all the same
		claim.accessKey = f.Fields[fieldAccessKey]
	}

	result := c.lastLogin.Load()
	if result == nil || !result.holdsFor(&claim, f) {
		var err error
		if result, err = c.authenticate(claim, f); err != nil {
			c.failedLogins++
			return nil, err
		}
		c.lastLogin.Store(result)
	}

	c.failedLogins = 0
	c.pools.Store(result.pools)
	c.endPendingLogin()
	return result, nil
}

func (l *login) holdsFor(claim *login, f *wire.Frame) bool {
	isSameClaim := l.accessKey == claim.accessKey && l.clientID == claim.clientID && l.version == claim.version
	return isSameClaim && !l.hasExpired() && (l.accessKey == "" || isSigned(f, l.secret))
}

func (l *login) hasExpired() bool { return !l.Until.IsZero() && time.Now().After(l.Until) }

// authenticate checks a claim, and completes it. A signature counts before a certificate.
func (c *connection) authenticate(claim login, f *wire.Frame) (_ *login, err error) {
	s, certificates := c.server, *c.certificates.Load()
	switch {
	case s.Access.RefusalOf(c.origin) != nil:
		claim.Session, err = s.config.Logins.WithoutUsers(c.origin, func(token string) bool { return isSigned(f, []byte(token)) })
		if err != nil {
			s.metrics.Refuse(serving.RefusedNoLogin)
			return nil, refuse(wire.NoPermission, "%v", err)
		}
	case claim.accessKey != "":
		claim.Session, err = s.config.Logins.AccessKey(c.origin, signatureMechanism, claim.accessKey,
			func(sealed string) (err error) {
				claim.secret, err = s.checkSignature(f, claim.accessKey, sealed)
				return err
			})
	case len(certificates) > 0:
		claim.Session, err = s.config.Logins.Certificate(c.origin, certificates[0])
	case s.allowsAnonymous():
		claim.Session = s.Access.NewSession(c.origin, access.Identity{User: access.Anonymous})
	default:
		s.metrics.Refuse(serving.RefusedNoLogin)
		s.config.Logins.Refuse(c.origin, "", "the client has sent a request without credentials")
		return nil, refuse(wire.NoPermission,
			"the broker has users, so the client needs an access key: penstock user access-key create USER")
	}
	if err != nil {
		s.metrics.Refuse(serving.RefusedLogin)
		wait.Sleep(c.ctx, s.config.FailedLoginDelay)
		return nil, refuse(wire.NoPermission, "the credentials are not valid")
	}

	if claim.User != access.Anonymous && !s.connections.CountFor(claim.User, c, s.config.ConnectionsPerUser) {
		s.metrics.Refuse(serving.RefusedUserConnections)
		return nil, refuse(wire.SystemBusy, "the user has too many connections (max.connections.per.user)")
	}
	claim.limits, claim.pools = s.Access.ClientLimits(claim.User, claim.clientID), s.poolsOf(claim.owner())
	return &claim, nil
}

// checkSignature returns the secret of a user's access key, if a request was signed with it.
func (s *Server) checkSignature(f *wire.Frame, user, sealed string) ([]byte, error) {
	secret, err := s.config.OpenAccessKey(user, sealed)
	if err != nil {
		s.failureLog.Log(s.log, slog.LevelError, "an access key can't be read; create it again", "user", user, "error",
			err)
		return nil, errors.New("the access key can't be unsealed")
	}
	if !isSigned(f, []byte(secret)) {
		return nil, errors.New("the signature is wrong")
	}
	return []byte(secret), nil
}

// isSigned reports whether a request has the right signature. That covers the values of its other fields, in the order
// of their names, and its body.
func isSigned(f *wire.Frame, secret []byte) bool {
	mac := hmac.New(sha1.New, secret)
	for _, name := range slices.Sorted(maps.Keys(f.Fields)) {
		isUnsigned := name == fieldQueryByID && f.Version <= lastVersionWithUnsignedField
		if name != fieldSignature && !isUnsigned {
			mac.Write([]byte(f.Fields[name]))
		}
	}
	mac.Write(f.Body)

	given, err := base64.StdEncoding.DecodeString(f.Fields[fieldSignature])
	return err == nil && hmac.Equal(mac.Sum(nil), given)
}

// noteIfLoggedOut treats the connection like a new one if nobody is logged in on it, as after its user's access key was
// deleted. Otherwise its client could keep the connection and the user's memory with frames that need no login.
func (c *connection) noteIfLoggedOut() {
	s := c.server
	switch last := c.lastLogin.Load(); {
	case last != nil && s.config.CheckSession(s.Access, last.Session) == nil:
	case s.Access.IsOpen() && s.Access.RefusalOf(c.origin) == nil:
		c.pools.Store(s.pools)
	default:
		c.pools.Store(s.strangers)
		if !s.allowsAnonymous() {
			c.beginPendingLogin()
		}
	}
}

// beginPendingLogin counts the connection as one that has not logged in, unless it counts as one already. The protocol
// has no login of its own, so the first request with valid credentials takes its place.
func (c *connection) beginPendingLogin() {
	if c.isLoginPending {
		return
	}

	c.isLoginPending = true
	c.ticket.BeginLogin(func() { c.close() })
	if s := c.server; !s.allowsAnonymous() {
		c.loginTimeout = time.AfterFunc(s.config.LoginTimeout, func() {
			c.abort(serving.RefusedLoginTimeout, errors.New("the client has sent no request with valid credentials"))
		})
	}
}

func (c *connection) endPendingLogin() {
	if !c.isLoginPending {
		return
	}

	c.isLoginPending = false
	c.ticket.EndLogin()
	if c.loginTimeout != nil {
		c.loginTimeout.Stop()
		c.loginTimeout = nil
	}
}

// require returns an error if the ACLs do not allow the sender an operation. A denial goes into the audit log.
func (r *request) require(op access.Operation, t access.ResourceType, name string) error {
	if r.user.Check(r.name, op, t, name) {
		return nil
	}
	r.server.metrics.Refuse(serving.RefusedDenied)
	return refuse(wire.NoPermission, "no ACL allows user %s to %s %s %s", r.user.User, op, t, name)
}

// checkQuota returns an error while the sender's account for a quota is in debt. As with the other protocols, a request
// is served whole and paid for afterwards, and a short debt is waited out.
func (r *request) checkQuota(quota string) error {
	const maxWait = time.Second

	debt := r.user.limits.Charge(r.server.Meter, quota, 0)
	if debt == 0 {
		return nil
	}

	r.server.metrics.Refuse(quota)
	if wait.Sleep(r.conn.ctx, min(debt, maxWait)); debt <= maxWait {
		return nil
	}
	return errQuota(quota, r.user.limits[quota], debt-maxWait)
}

// changePartitions makes a change that creates or deletes so many partitions, unless the sender's quota for these is
// used up. It does not wait for the quota, since one heartbeat can ask for many changes.
func (r *request) changePartitions(count int32, change func(context.Context) error) error {
	const quota = access.ControllerMutationRate

	if debt := r.user.limits.Charge(r.server.Meter, quota, 0); debt > 0 {
		r.server.metrics.Refuse(quota)
		return errQuota(quota, r.user.limits[quota], debt)
	}

	err := change(r.changeContext())
	if err == nil {
		r.chargeQuota(quota, float64(count))
	}
	return err
}

func errQuota(quota string, limit access.ClientLimit, debt time.Duration) error {
	return refuse(wire.SystemBusy, "the quota %s=%s is used up for the next %v",
		quota, strconv.FormatFloat(limit.Rate, 'f', -1, 64), debt.Round(time.Millisecond))
}

// chargeQuota counts an amount against one of the sender's quotas. It does nothing if that quota is not set.
func (r *request) chargeQuota(quota string, amount float64) {
	r.user.limits.Charge(r.server.Meter, quota, amount)
}
