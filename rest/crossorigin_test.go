package rest

import (
	"net/http/httptest"
	"strings"
	"testing"
)

const newConnector = `{"name":"x","config":{}}`

func TestPagesOfOtherOriginsMayCallIfTheyAreAllowed(t *testing.T) {
	const page, otherPage = "https://ui.example", "https://evil.example"
	all := []string{"*"}
	type result struct {
		status          int
		origin, methods string // headers Access-Control-Allow-…
	}
	for name, test := range map[string]struct {
		allowed        CrossOrigin
		origin, method string
		asksFor        string // the method for which the browser asks, before it sends the call
		want           result
	}{
		"none is allowed":          {CrossOrigin{}, page, "POST", "", result{403, "", ""}},
		"another one is allowed":   {CrossOrigin{Origins: []string{page}}, otherPage, "POST", "", result{403, "", ""}},
		"it is allowed":            {CrossOrigin{Origins: []string{page}}, page, "POST", "", result{201, page, ""}},
		"all are allowed":          {CrossOrigin{Origins: all}, otherPage, "POST", "", result{201, otherPage, ""}},
		"the method isn't allowed": {CrossOrigin{Origins: all, Methods: []string{"GET"}}, page, "POST", "", result{403, page, ""}},
		"the browser asks first": {
			CrossOrigin{Origins: all, Methods: []string{"GET", "PUT"}},
			page, "OPTIONS", "PUT",
			result{204, page, "GET,PUT"},
		},
		"it asks, another one is": {CrossOrigin{Origins: []string{page}}, otherPage, "OPTIONS", "PUT", result{200, "", ""}},
	} {
		cfg := newConfig(t)
		cfg.CrossOrigin = test.allowed
		request := httptest.NewRequest(test.method, "http://localhost:8083/connectors", strings.NewReader(newConnector))
		request.Header.Set("Origin", test.origin)
		request.Header.Set("Sec-Fetch-Site", "cross-site")
		if test.asksFor != "" {
			request.Header.Set("Access-Control-Request-Method", test.asksFor)
		}

		answer := httptest.NewRecorder()
		New(cfg, &fakeWorker{isReady: true}).endpoints[0].Handler.ServeHTTP(answer, request)

		header := answer.Header()
		got := result{answer.Code, header.Get("Access-Control-Allow-Origin"), header.Get("Access-Control-Allow-Methods")}
		if got != test.want {
			t.Errorf("%s: %+v, want %+v", name, got, test.want)
		}
	}
}

func TestAnAllowedOriginMayBeARegularExpression(t *testing.T) {
	allowed := CrossOrigin{Origins: []string{`https://.*[.]corp[.]example`, "https://ui.example", "http://[::1]:80"}}
	var err error
	if allowed.Patterns, err = OriginPatterns(allowed.Origins); err != nil {
		t.Fatal(err)
	}

	for origin, want := range map[string]bool{
		"https://ui.corp.example":      true,
		"https://ui.corp.example.evil": false,
		"https://uixexample":           false,
		"http://[::1]:80":              true,
	} {
		if got := allowed.isKnown(origin); got != want {
			t.Errorf("%s: got %v", origin, got)
		}
	}
}

func TestBrowsersOfOtherOriginsAreRefused(t *testing.T) {
	handler := newHandler(t, &fakeWorker{isReady: true})
	for _, test := range []struct {
		host, method string
		site         string // the header Sec-Fetch-Site
		status       int
	}{
		{"127.0.0.1:8083", "POST", "cross-site", 403},
		{"127.0.0.1:8083", "POST", "same-origin", 201},
		{"127.0.0.1:8083", "GET", "cross-site", 200},
		{"evil.example:8083", "GET", "", 421}, // a name that was made to point to this machine
		{"localhost:8083", "GET", "", 200},
		{"[::1]:8083", "GET", "", 200},
	} {
		request := httptest.NewRequest(test.method, "http://"+test.host+"/connectors", strings.NewReader(newConnector))
		if test.site != "" {
			request.Header.Set("Sec-Fetch-Site", test.site)
		}

		answer := httptest.NewRecorder()
		handler.ServeHTTP(answer, request)

		if answer.Code != test.status {
			t.Errorf("%+v: %d %s", test, answer.Code, answer.Body)
		}
	}
}
