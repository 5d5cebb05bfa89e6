package rest

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/access/accesstest"
	"github.com/penstockio/penstock/internal/test/testenv"
)

func logInBrowser(t *testing.T, s *Server, user string) *http.Cookie {
	t.Helper()
	return expectAnswer(t, s, requestAs(user, "POST /api/v1/session", ""), 200, user).Result().Cookies()[0]
}

func fromConsole(cookie *http.Cookie, line string) *http.Request {
	request := requestAs("", line, "")
	request.Header.Set(consoleHeader, "1")
	request.AddCookie(cookie)
	return request
}

func TestACookieCountsOnlyForTheConsole(t *testing.T) {
	s := New(newSecuredConfig(t), &fakeWorker{isReady: true})
	cookie := logInBrowser(t, s, "admin")
	withoutHeader := requestAs("", "GET /connectors", "")
	withoutHeader.AddCookie(cookie)

	expectAnswer(t, s, fromConsole(cookie, "GET /connectors"), 200, "")
	expectAnswer(t, s, withoutHeader, 401, "")
	expectAnswer(t, s, fromConsole(cookie, "POST /api/v1/session"), 400, "needs a password")
	if !cookie.HttpOnly || cookie.SameSite != http.SameSiteStrictMode {
		t.Errorf("the cookie is %v", cookie)
	}
}

func TestACookieEnds(t *testing.T) {
	for reason, end := range map[string]func(*testing.T, *Server, *http.Cookie){
		"logout": func(t *testing.T, s *Server, cookie *http.Cookie) {
			expectAnswer(t, s, fromConsole(cookie, "DELETE /api/v1/session"), 204, "")
		},
		"disabled user": func(t *testing.T, s *Server, _ *http.Cookie) {
			accesstest.PutUser(t, s.access, access.User{Name: "shop", IsDisabled: true})
		},
		"new password": func(t *testing.T, s *Server, _ *http.Cookie) {
			expectAnswer(t, s, requestAs("admin", "PATCH /api/v1/access/users/shop", `{"password":"another-one"}`), 200, "")
		},
		"too many logins": func(t *testing.T, s *Server, _ *http.Cookie) {
			for range maxCookiesPerUser {
				logInBrowser(t, s, "shop")
			}
		},
	} {
		t.Run(reason, func(t *testing.T) {
			s := New(newSecuredConfig(t), &fakeWorker{isReady: true})
			cookie, ofAdmin := logInBrowser(t, s, "shop"), logInBrowser(t, s, "admin")

			end(t, s, cookie)

			answer := expectAnswer(t, s, fromConsole(cookie, "GET /connectors"), 401, "")
			if challenge := answer.Header().Get("WWW-Authenticate"); challenge != "" {
				t.Errorf("the browser would ask for a password itself: %s", challenge)
			}
			expectAnswer(t, s, fromConsole(ofAdmin, "GET /connectors"), 200, "")
		})
	}
}

func TestOnlyBrowsersAreLedToTheConsole(t *testing.T) {
	s := New(newConfig(t), &fakeWorker{isReady: true})
	for accept, status := range map[string]int{
		"text/html,application/xhtml+xml,*/*;q=0.8":            302,
		"text/html, image/gif, image/jpeg, *; q=.2, */*; q=.2": 200, // Java
	} {
		request := httptest.NewRequest("GET", "http://localhost/", nil)
		request.Header.Set("Accept", accept)
		expectAnswer(t, s, request, status, "")
	}

	expectAnswer(t, s, requestAs("", "GET /ui/", ""), 200, "<title>Penstock")
	expectAnswer(t, s, requestAs("", "GET /ui/../doc.go", ""), 404, "")
}

func TestACookieIsForgottenWhenItsUserIsDisabled(t *testing.T) {
	s := New(newSecuredConfig(t), &fakeWorker{isReady: true})
	serveUntilCleanup(t, s)
	logInBrowser(t, s, "shop")

	accesstest.PutUser(t, s.access, access.User{Name: "shop", IsDisabled: true})

	testenv.Eventually(t, 10*time.Second, "the login is removed", func() bool {
		s.cookies.mu.Lock()
		defer s.cookies.mu.Unlock()
		return len(s.cookies.logins) == 0
	})
}
