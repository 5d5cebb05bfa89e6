package rest

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"maps"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/gin-gonic/gin"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/access/audit"
	"github.com/penstockio/penstock/rest/api"
)

// The console logs in once, with the header Authorization, and gets a cookie that stands for that login on this server.

const (
	// consoleHeader marks the calls of the console. A cookie counts only with it, and no page of another origin can send
	// it. It also keeps the browser from asking for a password in a window of its own.
	consoleHeader = "X-Penstock-Console"

	cookieLifetime    = 12 * time.Hour
	maxCookies        = 10_000
	maxCookiesPerUser = 20
)

// cookieJar has the logins of browsers. It is safe for concurrent use.
type cookieJar struct {
	mu     sync.Mutex
	logins map[[sha256.Size]byte]*access.Session // by the hash of the cookie; each has an end
}

func isOver(login *access.Session) bool { return login.Ended() != nil || time.Now().After(login.Until) }

// add returns the cookie for a login, or "" if there are too many. The user's login that ends first may have to go.
func (j *cookieJar) add(login *access.Session) string {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.logins == nil {
		j.logins = map[[sha256.Size]byte]*access.Session{}
	}
	j.removeEnded()

	var own int
	var first [sha256.Size]byte
	for hash, other := range j.logins {
		if other.User != login.User {
			continue
		}
		if own++; own == 1 || other.Until.Before(j.logins[first].Until) {
			first = hash
		}
	}
	if own >= maxCookiesPerUser {
		delete(j.logins, first)
	}
	if len(j.logins) >= maxCookies {
		return ""
	}

	cookie := rand.Text()
	j.logins[sha256.Sum256([]byte(cookie))] = login
	return cookie
}

// removeEnded is called with the lock.
func (j *cookieJar) removeEnded() {
	maps.DeleteFunc(j.logins, func(_ [sha256.Size]byte, login *access.Session) bool { return isOver(login) })
}

// follow removes the logins that a change of the users ends, until ctx ends. Otherwise those of a disabled user would be
// valid again when the user is enabled.
func (j *cookieJar) follow(ctx context.Context, store *access.Store) {
	for {
		changed := store.Changed()
		j.mu.Lock()
		j.removeEnded()
		j.mu.Unlock()

		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}

// find returns the login for the cookie of a request, or nil if it has none that is valid.
func (j *cookieJar) find(r *http.Request) *access.Session {
	cookie, err := r.Cookie(cookieName(r))
	if err != nil || r.Header.Get(consoleHeader) == "" {
		return nil
	}

	j.mu.Lock()
	defer j.mu.Unlock()
	if login := j.logins[sha256.Sum256([]byte(cookie.Value))]; login != nil && !isOver(login) {
		return login
	}
	return nil
}

func (j *cookieJar) remove(login *access.Session) {
	j.mu.Lock()
	defer j.mu.Unlock()
	maps.DeleteFunc(j.logins, func(_ [sha256.Size]byte, other *access.Session) bool { return other == login })
}

// cookieName has the port, since browsers share cookies between all servers of a host.
func cookieName(r *http.Request) string {
	_, port, _ := net.SplitHostPort(r.Host)
	if r.TLS != nil {
		return "__Host-penstock" + port
	}
	return "penstock" + port
}

func setCookie(c *gin.Context, value string, maxAge int) {
	http.SetCookie(c.Writer, &http.Cookie{
		Name:     cookieName(c.Request),
		Value:    value,
		Path:     "/",
		MaxAge:   maxAge,
		Secure:   c.Request.TLS != nil || c.GetHeader("X-Forwarded-Proto") == "https",
		HttpOnly: true,
		SameSite: http.SameSiteStrictMode,
	})
}

// sessionHandlers serve the login of a browser.
type sessionHandlers struct {
	auth       *authenticator
	hasSchemas bool
	hasMQTT    bool
	cookies    *cookieJar
	access     *access.Store
}

func (h sessionHandlers) route(engine *gin.Engine) {
	engine.GET("/api/v1/session", respond(h.getSession))
	engine.POST("/api/v1/session", respond(h.beginSession))
	engine.DELETE("/api/v1/session", respond(h.endSession))
}

// getSession says who the caller is. It needs no login, so that the console can learn whether it has to ask for one.
func (h sessionHandlers) getSession(c *gin.Context) (response, error) {
	session := sessionOf(c)
	info := api.Session{NeedsLogin: h.auth.needsLogin(), Methods: []string{}, Rights: []string{}}
	for _, method := range []LoginMethod{BasicLogin, BearerLogin} {
		if h.auth.accepts(method) {
			info.Methods = append(info.Methods, string(method))
		}
	}

	if session.User != access.Anonymous {
		info.User = session.User
	}
	if info.IsLoggedIn = !info.NeedsLogin || info.User != "" || h.auth.accepts(NoLogin); info.IsLoggedIn {
		info.Rights = rightsOn(session, access.Cluster, access.ClusterName)
		info.MayCreate = session.IsAllowedAny(access.Create, access.Connector)
		info.HasSchemas = h.hasSchemas
		info.HasMQTT = h.hasMQTT
	}
	return success(info), nil
}

// beginSession sets a cookie for the credentials of the call. One cookie does not get another, which would never end.
func (h sessionHandlers) beginSession(c *gin.Context) (response, error) {
	session := sessionOf(c)
	if c.GetHeader("Authorization") == "" || session.User == access.Anonymous || session.IsLocal() {
		return response{}, api.Errorf(http.StatusBadRequest, "this request needs a password or a token, and a server with users")
	}

	identity := session.Identity
	if end := time.Now().Add(cookieLifetime); identity.Until.IsZero() || identity.Until.After(end) {
		identity.Until = end
	}
	cookie := h.cookies.add(h.access.NewSession(session.Origin, identity))
	if cookie == "" {
		return response{}, api.Errorf(http.StatusServiceUnavailable, "%d browsers are logged in already", maxCookies)
	}

	session.Record(audit.Session, "", "logged in to the console")
	setCookie(c, cookie, int(cookieLifetime.Seconds()))
	return h.getSession(c)
}

func (h sessionHandlers) endSession(c *gin.Context) (response, error) {
	if login := h.cookies.find(c.Request); login != nil {
		h.cookies.remove(login)
		sessionOf(c).Record(audit.Session, "", "logged out of the console")
	}
	setCookie(c, "", -1)
	return response{status: http.StatusNoContent}, nil
}
