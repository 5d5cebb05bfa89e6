package rest

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/access/accesstest"
	"github.com/penstockio/penstock/internal/localuser"
)

// serveGuarded starts a server without users. It returns a function that sends it a request such as "GET /connectors".
func serveGuarded(t *testing.T, guard *localuser.Guard) (_ *Server, send func(line, password string) (int, http.Header, string)) {
	cfg := newConfig(t)
	cfg.Security.Access = access.NewStore(access.Config{LocalUsers: guard})
	s := New(cfg, &fakeWorker{isReady: true, isStarted: true})
	serveUntilCleanup(t, s)

	return s, func(line, password string) (int, http.Header, string) {
		method, path, _ := strings.Cut(line, " ")
		request, _ := http.NewRequestWithContext(t.Context(), method, "http://"+cfg.Listeners[0].Addr().String()+path, nil)
		request.Close = true
		if password != "" {
			request.SetBasicAuth("any", password)
		}
		response, err := http.DefaultTransport.RoundTrip(request)
		if err != nil {
			t.Fatal(err)
		}
		defer response.Body.Close()
		body, _ := io.ReadAll(response.Body)
		return response.StatusCode, response.Header, string(body)
	}
}

func TestAnotherLocalUserGetsOnlyHealthAndMetrics(t *testing.T) {
	s, send := serveGuarded(t, accesstest.GuardAgainstAll())
	parameter, isMonitoring := regexp.MustCompile(`[:*]\w+`), regexp.MustCompile(`^GET /(health|metrics)`)

	for _, route := range allRoutes(s) {
		line := route.Method + " " + parameter.ReplaceAllString(route.Path, "x")
		switch status, _, body := send(line, ""); {
		case isMonitoring.MatchString(line):
			if status != http.StatusOK || strings.Contains(body, "completed startup") {
				t.Errorf("%s: %d %s", line, status, body)
			}
		case status != http.StatusForbidden || route.Method != http.MethodHead && !strings.Contains(body, localuser.Setting):
			t.Errorf("%s: %d %s", line, status, body)
		}
	}
}

func TestTheTokenIsAskedForWhereTheLocalUserIsUnknown(t *testing.T) {
	guard := accesstest.GuardWithToken(t)
	s, send := serveGuarded(t, guard)
	token := accesstest.WriteToken(t, guard, s.cfg.Listeners[0].Addr().String())

	for _, line := range []string{"GET /connectors", "GET /ui/"} {
		for _, password := range []string{"", "guess"} {
			status, header, body := send(line, password)
			if status != http.StatusUnauthorized || header.Get("WWW-Authenticate") == "" || strings.Contains(body, token) {
				t.Errorf("%s with the password %q: %d %v %s", line, password, status, header, body)
			}
		}
		if status, _, body := send(line, token); status != http.StatusOK {
			t.Errorf("%s with the token: %d %s", line, status, body)
		}
	}
}

// staysOpen sends a GET with some headers, and reports whether its connection then takes another request.
func staysOpen(t *testing.T, s *Server, path, headers string) bool {
	t.Helper()
	conn, err := net.Dial("tcp", s.cfg.Listeners[0].Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(time.Minute))

	in := bufio.NewReader(conn)
	isAnswered := func() bool {
		fmt.Fprintf(conn, "GET %s HTTP/1.1\r\nHost: localhost\r\n%s\r\n", path, headers)
		response, err := http.ReadResponse(in, nil)
		return err == nil && response.Body.Close() == nil && response.StatusCode == http.StatusOK
	}
	if !isAnswered() {
		t.Fatalf("GET %s has failed", path)
	}
	return isAnswered()
}

func TestOnlyTheConnectionsOfStrangersAreClosedAfterAResponse(t *testing.T) {
	guarded, _ := serveGuarded(t, accesstest.GuardAgainstAll())
	own, _ := serveGuarded(t, nil)
	withUsers := New(newSecuredConfig(t), &fakeWorker{isReady: true, isStarted: true})
	serveUntilCleanup(t, withUsers)

	guard := accesstest.GuardWithToken(t)
	withToken, _ := serveGuarded(t, guard)
	login := &http.Request{Header: http.Header{}}
	login.SetBasicAuth("any", accesstest.WriteToken(t, guard, withToken.cfg.Listeners[0].Addr().String()))

	for name, c := range map[string]struct {
		server        *Server
		path, headers string
		want          bool
	}{
		"another user's health":  {guarded, "/health", "", false},
		"another user's metrics": {guarded, "/metrics", "", false},
		"without a login":        {withUsers, "/health", "", false},
		"without the token":      {withToken, "/health", "", false},
		"with the token":         {withToken, "/health", "Authorization: " + login.Header.Get("Authorization") + "\r\n", true},
		"the owner":              {own, "/health", "", true},
	} {
		if got := staysOpen(t, c.server, c.path, c.headers); got != c.want {
			t.Errorf("%s: that the connection stays open is %t", name, got)
		}
	}
}
