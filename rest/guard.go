package rest

import (
	"bytes"
	"cmp"
	"errors"
	"io"
	"mime"
	"net/http"
	"strconv"
	"strings"

	"github.com/gin-gonic/gin"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/errs"
	"github.com/penstockio/penstock/internal/format/textfile"
	"github.com/penstockio/penstock/internal/peer"
	"github.com/penstockio/penstock/rest/api"
)

// guardedCall is a call on its way to its handler.
type guardedCall struct {
	server   *Server
	endpoint *endpoint
	c        *gin.Context
	right    right

	session    *access.Session
	isLoggedIn bool        // it is also set if the server asks for no login
	claim      *peer.Claim // nil unless another worker makes the call
	body       []byte

	// For the audit log. The check of the right sets them.
	resource       string
	isAboutConfigs bool // the body may have secrets
	before, after  any
}

var errAccessUnknown = api.Errorf(http.StatusServiceUnavailable,
	"Worker is still starting up: it has not read the users and ACLs yet; GET /health tells how far it is.")

// guard returns the step that comes before the handler of each call. It is the only place where callers log in and where the
// rights in the table are checked. It also audits changes, except those of users and rules, which their store audits.
func (s *Server) guard(e *endpoint) gin.HandlerFunc {
	return func(c *gin.Context) {
		g := &guardedCall{server: s, endpoint: e, c: c, right: rightOf(c.Request.Method, c.FullPath())}
		g.session = s.access.NewSession(e.originOf(connOf(c.Request)), access.Identity{User: access.Anonymous})
		if err := g.admit(); err != nil {
			g.refuse(err)
			return
		}

		endCall, err := g.countCall()
		defer endCall()
		if err != nil {
			g.refuse(err)
			return
		}

		end, err := g.awaitTurn()
		if err != nil {
			g.refuse(err)
			return
		}
		defer end()

		release, err := g.readBody()
		defer release()
		if err != nil {
			g.refuse(err)
			return
		}

		g.serve()
	}
}

// admit logs the caller in, and returns an error if the call needs a login that it does not have.
func (g *guardedCall) admit() error {
	s := g.server
	if !s.auth.knowsAccess() {
		if g.isForHealth() || strings.HasPrefix(g.c.FullPath(), consolePath) {
			return nil
		}
		g.c.Header("Retry-After", "1")
		if denial := s.cfg.Security.AccessDenial; denial != nil {
			if err := denial(); err != nil {
				return api.Errorf(http.StatusServiceUnavailable, "%v", err)
			}
		}
		return errAccessUnknown
	}

	if err := g.checkLocalUser(); err != nil {
		return err
	}
	if err := g.logIn(); err != nil {
		return err
	}
	if !g.isLoggedIn && !g.isPublic() {
		return errNoLogin
	}

	switch conn := connectionOf(connOf(g.c.Request)); {
	case conn == nil:
	case g.isFromStranger(): // the connection counts as a pending login until it is closed
		g.c.Header("Connection", "close")
	case g.isLoggedIn:
		conn.ticket.EndLogin()
	case isFromPublisher(g.c.Request): // of a webhook; a wrong signature closes the connection
	case !conn.anonymousCalls.Allow():
		s.refusals.count(tooFastAnonymous)
		return conn.anonymousCalls.Wait(g.c.Request.Context())
	}
	return nil
}

// isFromStranger reports whether an admitted call is from a local user whom the server does not serve, or asks for the health
// without a login. Such callers must not hold the connections that others need.
func (g *guardedCall) isFromStranger() bool {
	return g.server.access.RefusalOf(g.session.Origin) != nil || !g.isLoggedIn && g.isForHealth()
}

// isPublic reports whether the call needs no login.
func (g *guardedCall) isPublic() bool { return g.right.isPublic || g.isForScraper() }

// isForScraper reports whether the call is for the metrics on a listener that the operator has set aside for administration.
func (g *guardedCall) isForScraper() bool { return g.endpoint.isAdmin && g.isForMetrics() }

func (g *guardedCall) isForMetrics() bool {
	return g.c.FullPath() == "/metrics" || g.c.FullPath() == "/metrics/kafka-connect"
}

func (g *guardedCall) isForHealth() bool { return strings.HasPrefix(g.c.FullPath(), "/health") }

// readBody reads and checks the body. Its memory is taken from a budget until release is called.
func (g *guardedCall) readBody() (release func(), err error) {
	s, r := g.server, g.c.Request
	release = func() {}
	if r.Method == http.MethodGet || g.c.FullPath() == "" {
		r.Body = http.NoBody
		return release, nil
	}
	needsJSON := r.ContentLength != 0 && s.auth.needsLogin() && !g.endpoint.isLocal && !g.right.hasEvents
	if needsJSON && !isJSON(r.Header.Get("Content-Type")) {
		s.refusals.count(badContentType)
		return release, api.Errorf(http.StatusUnsupportedMediaType, "A body needs the header Content-Type: application/json")
	}

	size, budget, caller := r.ContentLength, bodies, g.session
	if size < 0 || size > maxBodySize {
		size = maxBodySize
	}
	if !g.isLoggedIn {
		budget, caller = unverifiedBodies, nil
	}
	release, fits := budget.reserveFor(caller, size)
	if !fits {
		s.refusals.count(noBodyMemory)
		g.c.Header("Retry-After", "5")
		return release, api.Errorf(http.StatusServiceUnavailable, busyMessage)
	}

	if g.body, err = readBody(g.c); err != nil {
		if toAPIError(err).ErrorCode == http.StatusRequestEntityTooLarge {
			s.refusals.count(bodyTooLarge)
		}
		return release, err
	}
	if g.claim != nil && !g.claim.IsAbout(g.body) {
		return release, g.refuseWorker(errs.Errorf(errs.Forbidden, "The body is not the one that the worker has signed"))
	}

	if g.right.hasEvents {
		r.Body = eventBody{http.NoBody, g.body}
		return release, nil
	}

	// Without a login, a body is only hashed until it is known to be signed by a worker. Parsing it takes much more memory.
	if g.isLoggedIn || !s.auth.needsLogin() {
		g.body = textfile.Decode(g.body) // here, so that all checks see what the handler sees
		if reason, err := checkJSONLimits(g.body); err != nil {
			s.refusals.count(reason)
			return release, err
		}
	}

	g.rewind()
	return release, nil
}

// isJSON reports whether a content type is that of JSON. No page can send one of those to another origin without asking first.
func isJSON(contentType string) bool {
	mediaType, _, _ := mime.ParseMediaType(contentType)
	return mediaType == "application/json" || strings.HasSuffix(mediaType, "+json")
}

// rewind lets the body be read again.
func (g *guardedCall) rewind() { g.c.Request.Body = io.NopCloser(bytes.NewReader(g.body)) }

// decode decodes the body as the handler will.
func (g *guardedCall) decode(v any) error {
	defer g.rewind()
	return decodeBody(g.c, v)
}

// serve checks the right, audits a change, and lets the handler answer.
func (g *guardedCall) serve() {
	c := g.c
	g.notePipeline()
	if !g.server.auth.needsLogin() || g.isForScraper() {
		c.Request = c.Request.WithContext(access.NewContext(c.Request.Context(), g.session))
		c.Next()
		return
	}

	ctx, stop := g.server.auth.whileValid(c.Request.Context(), g.session)
	defer stop()
	c.Request = c.Request.WithContext(ctx)
	if err := g.right.check(g); err != nil {
		g.refuse(err)
		return
	}
	if g.right.change == "" {
		c.Next()
		return
	}

	if err := g.recordChange(); err != nil {
		g.refuse(err)
		return
	}
	c.Next()
	if status := c.Writer.Status(); status >= http.StatusBadRequest { // the message might repeat a secret
		step := cmp.Or(c.GetString(failedStepKey), g.right.change)
		g.session.RecordFailure(step, g.resource, "the request got the status "+strconv.Itoa(status))
	}
}

// refuse answers with an error, in the form that the clients of the call know.
func (g *guardedCall) refuse(err error) {
	if !g.isLoggedIn && g.server.auth.needsLogin() {
		g.c.Header("Connection", "close") // so that its body is not waited for
	}
	if ofSchemas, ok := errors.AsType[schemaRefusal](err); ok {
		g.c.Header("Content-Type", schemaContentType)
		writeJSON(g.c, ofSchemas.status(), ofSchemas.schemaError)
		g.c.Abort()
		return
	}

	answer := toAPIError(err)
	if answer.ErrorCode == http.StatusUnauthorized && g.c.GetHeader(consoleHeader) == "" {
		g.server.auth.challenge(g.c.Writer.Header())
	}
	abort(g.c, answer)
}

// isAllowed is for the checks of rights. It reports whether the caller may do an operation, and audits a denial.
func (g *guardedCall) isAllowed(op access.Operation, t access.ResourceType, name string) bool {
	return g.session.Check(g.c.Request.Method+" "+g.c.FullPath(), op, t, name)
}

// require is isAllowed with an error that says what the caller lacks.
func (g *guardedCall) require(op access.Operation, t access.ResourceType, name string) error {
	if g.isAllowed(op, t, name) {
		return nil
	}
	return api.Errorf(http.StatusForbidden, "%s lacks the right %s on %s %.300s", g.session.Principal(), op, t, name)
}

// sessionOf returns the session of a call that has passed the guard.
func sessionOf(c *gin.Context) *access.Session { return access.FromContext(c.Request.Context()) }
