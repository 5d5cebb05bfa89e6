package rest

import (
	"net"
	"net/http"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"github.com/gin-gonic/gin"

	"github.com/penstockio/penstock/rest/api"
)

var (
	errNoSuchPath   = api.Errorf(http.StatusNotFound, "HTTP 404 Not Found")
	errNoSuchMethod = api.Errorf(http.StatusMethodNotAllowed, "HTTP 405 Method Not Allowed")
	errNotReady     = api.Errorf(http.StatusServiceUnavailable, "Worker is still starting up; GET /health tells how far it is.")
	errPanic        = api.Errorf(http.StatusInternalServerError, "internal error; the log has the details")
)

// maxPathBytes limits the names that a call can make the server keep. Kafka Connect's server has the same limit.
const maxPathBytes = 8 << 10

// maxRequestFields limits the headers and query parameters of a call together. Each takes about 100 bytes, however
// short it is.
const maxRequestFields = 200

func countFields(r *http.Request) int {
	fields := len(r.Trailer) + strings.Count(r.URL.RawQuery, "&")
	for _, values := range r.Header {
		fields += len(values)
	}
	return fields
}

// stopReading keeps the HTTP server from waiting for the rest of a body after the call has ended.
func stopReading(r *http.Request) {
	if conn := connOf(r); conn != nil {
		_ = conn.SetReadDeadline(time.Now()) // it fails only if the connection is closed
	}
}

// protect refuses calls that change something if a browser sends them from a page of another origin, unless the
// configuration allows that page to make them. It also refuses calls to host names that are not the server's.
func (s *Server) protect(e *endpoint, next http.Handler) http.Handler {
	browserCheck := http.NewCrossOriginProtection()

	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if conn := connectionOf(connOf(r)); conn != nil {
			conn.hasUnreadRequest.Store(false)
		}

		setHeaders(w, s.cfg.Headers)
		if countFields(r) > maxRequestFields {
			s.refusals.count(badHeaders)
			r.Header, r.Trailer = nil, nil // the HTTP server keeps the request for a moment after the answer
			stopReading(r)
			w.Header().Set("Connection", "close")
			writeError(w, http.StatusRequestHeaderFieldsTooLarge,
				"the request has more than 200 headers and query parameters: send fewer")
			return
		}

		if !s.isOwnHost(e, r.Host) {
			s.refusals.count(badHost)
			writeError(w, http.StatusMisdirectedRequest,
				"this interface does not serve the host name "+r.Host+": add it to rest.allowed.hosts, or use an address")
			return
		}

		if len(r.URL.Path) > maxPathBytes {
			writeError(w, http.StatusRequestURITooLong, "the path is longer than 8 KiB: use shorter names")
			return
		}

		crossOrigin := s.cfg.CrossOrigin
		crossOrigin.needsLogin = s.auth.needsLogin()
		isAllowed, isAnswered := crossOrigin.check(w, r)
		if isAnswered {
			return
		}
		if err := browserCheck.Check(r); err != nil && !isAllowed {
			s.refusals.count(badOrigin)
			writeError(w, http.StatusForbidden,
				"refused, since a browser sent it from another origin that access.control.allow.origin does not name: "+err.Error())
			return
		}

		r.Body = http.MaxBytesReader(w, r.Body, maxBodySize)
		next.ServeHTTP(w, r)
	})
}

// isOwnHost reports whether an endpoint may be called under a host name, perhaps with a port. Otherwise a web page could have
// its own host name point to this server. To the browser this interface would then have the page's own origin. With TLS the
// browser notices that itself.
func (s *Server) isOwnHost(e *endpoint, hostPort string) bool {
	if e.isLocal || e.tls != nil {
		return true
	}

	host := hostPort
	if h, _, err := net.SplitHostPort(hostPort); err == nil {
		host = h
	}
	host = strings.ToLower(strings.Trim(host, "[]"))
	if slices.ContainsFunc(s.cfg.Security.Hosts, func(own string) bool { return own == "*" || strings.EqualFold(own, host) }) {
		return true
	}

	if ip := net.ParseIP(host); ip != nil {
		return ip.IsLoopback() || !IsLoopback(e.listener)
	}
	return host == "localhost" || strings.HasSuffix(host, ".localhost")
}

// trimSlash removes a slash from the end of paths, since clients of Kafka Connect send them with and without one.
// An escaped slash stays: it is part of a name.
func trimSlash(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/" && r.URL.Path != consolePath && strings.HasSuffix(r.URL.EscapedPath(), "/") {
			r.URL.Path = strings.TrimSuffix(r.URL.Path, "/")
			r.URL.RawPath = strings.TrimSuffix(r.URL.RawPath, "/")
		}
		next.ServeHTTP(w, r)
	})
}

// requireReady returns a step that refuses calls until the worker has read its internal topics.
func requireReady(worker Worker) gin.HandlerFunc {
	return func(c *gin.Context) {
		if err := checkReady(c, worker); err != nil {
			abort(c, errNotReady)
		}
	}
}

func checkReady(c *gin.Context, worker Worker) error {
	if worker.Ready() {
		return nil
	}
	c.Header("Retry-After", "1")
	return errNotReady
}

// recoverPanics answers with an error if the handler of a call panics.
func (s *Server) recoverPanics(c *gin.Context) {
	defer func() {
		if p := recover(); p != nil {
			s.log.Error("a REST handler panicked",
				"method", c.Request.Method, "path", c.Request.URL.Path, "panic", p, "stack", string(debug.Stack()))
			abort(c, errPanic)
		}
	}()
	c.Next()
}
