package rest

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/access/login"
	"github.com/penstockio/penstock/internal/errs"
	"github.com/penstockio/penstock/internal/peer"
	"github.com/penstockio/penstock/rest/api"
)

// LoginMethod is a way to log in, as rest.authentication names it.
type LoginMethod string

// The methods. With NoLogin, callers without credentials have the rights of User:ANONYMOUS.
const (
	NoLogin          LoginMethod = "none"
	BasicLogin       LoginMethod = "basic"
	BearerLogin      LoginMethod = "bearer"
	CertificateLogin LoginMethod = "mtls"
)

// ParseLoginMethods parses the entries of rest.authentication.
func ParseLoginMethods(names []string) (methods []LoginMethod, err error) {
	for _, name := range names {
		method := LoginMethod(strings.ToLower(name))
		if !slices.Contains([]LoginMethod{NoLogin, BasicLogin, BearerLogin, CertificateLogin}, method) {
			return nil, fmt.Errorf("rest.authentication: %q is not one of basic, bearer, mtls and none", name)
		}
		methods = append(methods, method)
	}
	return methods, nil
}

// Security says who may call a server. With the zero value everybody may do everything.
type Security struct {
	Access   *access.Store
	AuditDir string

	// KnowsAccess reports whether Access has been filled. Until then only /health is served. nil: it has.
	KnowsAccess func() bool

	// AccessDenial returns an error while Access can't be filled for lack of an ACL. It may be nil.
	AccessDenial func() error

	Methods []LoginMethod      // none: all but NoLogin, once there are users
	Tokens  *login.Tokens      // nil: no token is accepted
	Names   *login.NameMapping // of the users of certificates

	// Hosts are names under which the server may be called, besides those that mean this machine. "*" stands for all.
	Hosts []string
}

var (
	errNoLogin = api.Errorf(http.StatusUnauthorized,
		"This request needs a login: send a user and a password (basic), a token (bearer), or a client certificate.")
	errSessionEnded = api.Errorf(http.StatusForbidden, "The login is no longer valid. The operation may still take effect.")
)

// authenticator knows whether callers must log in, and how they can.
type authenticator struct {
	security Security
	access   *access.Store
	logins   *login.Authenticator
}

// knowsAccess reports whether the users and rules have been read.
func (a *authenticator) knowsAccess() bool {
	return a.security.KnowsAccess == nil || a.security.KnowsAccess()
}

// needsLogin reports whether the server looks at credentials. Otherwise everybody may do everything.
func (a *authenticator) needsLogin() bool {
	isAskedFor := slices.ContainsFunc(a.security.Methods, func(m LoginMethod) bool { return m != NoLogin })
	return isAskedFor || !a.access.IsOpen()
}

func (a *authenticator) accepts(method LoginMethod) bool {
	if len(a.security.Methods) == 0 {
		return method != NoLogin && (method != BearerLogin || a.logins.AcceptsTokens())
	}
	return slices.Contains(a.security.Methods, method)
}

// checkLocalUser returns an error if the server has no users, and does not serve the user of the machine who makes the call.
// Such a caller gets only the health and the metrics.
func (g *guardedCall) checkLocalUser() error {
	s := g.server
	refusal := s.access.RefusalOf(g.session.Origin)
	_, password, hasPassword := g.c.Request.BasicAuth()
	isMonitoring := g.isForHealth() || g.isForMetrics()
	if refusal == nil || isMonitoring && !hasPassword {
		return nil
	}

	session, err := s.auth.logins.WithoutUsers(g.session.Origin, login.ByPassword(password))
	if err == nil {
		g.session = session
	}
	if err == nil || isMonitoring {
		return nil
	}

	s.refusals.count(badLogin)
	g.c.Header("Connection", "close") // so that its body is not waited for
	if refusal.Token == "" {
		return api.Errorf(http.StatusForbidden, "%v", err)
	}
	g.c.Header("WWW-Authenticate", basicChallenge) // also for the console, so that the browser sends the token again
	return api.Errorf(http.StatusUnauthorized, "%v", err)
}

// logIn finds out who makes a call. For a caller without credentials it leaves the anonymous session in place.
func (g *guardedCall) logIn() error {
	s, r := g.server, g.c.Request
	if user, isLocal := localUser(connOf(r)); isLocal {
		g.session, g.isLoggedIn = s.access.LocalSession(user), true
		return nil
	}
	if !s.auth.needsLogin() {
		g.isLoggedIn = true
		return nil
	}
	if r.Header.Get(peer.ForwardedHeader) != "" {
		return g.trustWorker()
	}

	switch session, err := g.checkCredentials(); {
	case errors.Is(err, login.ErrTooManyFailures):
		s.refusals.count(tooManyFailures)
		g.c.Header("Retry-After", "60")
		return api.Errorf(http.StatusTooManyRequests, "%v", err)
	case err != nil:
		s.refusals.count(badLogin)
		return api.Errorf(http.StatusUnauthorized, "The login has failed: %v", err)
	case session != nil:
		g.session, g.isLoggedIn = session, true
	default:
		g.isLoggedIn = s.auth.accepts(NoLogin)
	}
	return nil
}

// checkCredentials returns the session for the credentials of a call, or nil if it has none. The header Authorization counts
// before a cookie, and that before a certificate, which may be that of a proxy or of a worker of Kafka Connect.
func (g *guardedCall) checkCredentials() (*access.Session, error) {
	s, r, from := g.server, g.c.Request, g.session.Origin

	var certificateErr error
	hasCertificate := r.TLS != nil && len(r.TLS.PeerCertificates) > 0
	if hasCertificate {
		certificateErr = g.endpoint.tls.Verify(r.TLS.PeerCertificates) // it may have been revoked since the handshake
	}

	earlierLogin := s.cookies.find(r)
	user, password, isBasic := r.BasicAuth()
	scheme, token, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	switch {
	case certificateErr != nil:
		s.auth.logins.Refuse(from, "mTLS", certificateErr.Error())
		return nil, login.ErrFailed
	case isBasic && s.auth.accepts(BasicLogin):
		return s.auth.logins.Password(r.Context(), from, "basic", user, password)
	case strings.EqualFold(scheme, "bearer") && s.auth.accepts(BearerLogin):
		return s.auth.logins.Token(r.Context(), from, "bearer", strings.TrimSpace(token))
	case scheme != "":
		err := errors.New("the header Authorization is malformed, or of a kind that this server does not accept")
		s.auth.logins.Refuse(from, "", err.Error())
		return nil, err
	case earlierLogin != nil:
		return s.access.NewSession(from, earlierLogin.Identity), nil
	case hasCertificate && s.auth.accepts(CertificateLogin):
		return s.auth.logins.Certificate(from, r.TLS.PeerCertificates[0])
	}
	return nil, nil
}

// forwardedPaths are the beginnings of the paths that workers call.
var forwardedPaths = []string{
	"/connectors", "/api/v1/connectors/", "/api/v1/logs", "/api/v1/alerts", "/api/v1/series", "/api/v1/node",
	"/pipelines", "/buses/",
}

// trustWorker logs in the caller for whom another worker makes a call. None of its errors has the status 401; see peerGroup.callPeer.
func (g *guardedCall) trustWorker() error {
	s, r := g.server, g.c.Request
	isForwarded := func(prefix string) bool { return strings.HasPrefix(g.c.FullPath(), prefix) }
	if !slices.ContainsFunc(forwardedPaths, isForwarded) {
		return g.refuseWorker(errs.Errorf(errs.Forbidden, "Workers do not forward this request"))
	}
	if err := checkReady(g.c, s.worker); err != nil {
		return err
	}

	claim, err := s.forwarded.Verify(s.worker.Signer().Key, r, time.Now())
	if err != nil {
		return g.refuseWorker(err)
	}

	origin := g.session.Origin
	origin.Address = claim.Address
	g.session = s.access.NewSession(origin, access.Identity{User: claim.User, Roles: claim.Roles, Mechanism: claim.Mechanism})
	if claim.IsLocal {
		g.session = s.access.LocalSession(claim.User)
	}

	if claim.User == access.Anonymous && !s.auth.accepts(NoLogin) {
		return g.refuseWorker(errs.Errorf(errs.Forbidden, "This request needs a login, but the worker that forwarded it asked for none"))
	}
	if err := g.session.Ended(); err != nil {
		return g.refuseWorker(errs.Errorf(errs.Forbidden, "%v", login.ErrFailed))
	}
	g.claim, g.isLoggedIn = &claim, true
	return nil
}

func (g *guardedCall) refuseWorker(err error) error {
	g.server.refusals.count(badForwarding)
	g.server.auth.logins.Refuse(g.endpoint.originOf(connOf(g.c.Request)), "worker", err.Error())
	return err
}

const basicChallenge = `Basic realm="penstock", charset="UTF-8"`

// challenge tells a client how it can log in.
func (a *authenticator) challenge(header http.Header) {
	if a.accepts(BasicLogin) {
		header.Set("WWW-Authenticate", basicChallenge)
	}
	if a.accepts(BearerLogin) {
		header.Add("WWW-Authenticate", `Bearer realm="penstock"`)
	}
}

// whileValid returns a context with a session, which ends when the session does. The caller has to call stop.
func (a *authenticator) whileValid(ctx context.Context, session *access.Session) (_ context.Context, stop func()) {
	ctx, cancel := context.WithCancelCause(access.NewContext(ctx, session))
	var expiry <-chan time.Time
	if !session.Until.IsZero() {
		// A token is accepted a little after its end, since clocks differ. Such a call gets a moment.
		expiry = time.After(max(time.Until(session.Until), time.Second))
	}

	go func() {
		defer cancel(errSessionEnded)
		for changed := a.access.Changed(); session.Ended() == nil; changed = a.access.Changed() {
			select {
			case <-changed:
			case <-expiry:
				return
			case <-ctx.Done():
				return
			}
		}
	}()
	return ctx, func() { cancel(nil) }
}
