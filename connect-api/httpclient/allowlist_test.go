package httpclient

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

func allowlist(t *testing.T, entries ...string) *Allowlist {
	list, err := ParseAllowlist("hosts", entries)
	if err != nil {
		t.Fatal(err)
	}
	return list
}

// checkAddress and CheckURL only compare: these tests open no socket and look up no name.
func TestOnlyListedAddressesAreAllowed(t *testing.T) {
	list := allowlist(t, "hooks.example.com", "*.example.org:443", "10.1.0.0/16", "127.0.0.1:9000")
	for _, c := range []struct {
		host, to  string
		isAllowed bool
	}{
		{"hooks.example.com", "203.0.113.7:80", true},
		{"HOOKS.example.com.", "203.0.113.7:80", true},
		{"hooks.example.com", "10.1.2.3:80", true},
		{"hooks.example.com", "10.2.2.3:80", false}, // the name has got another address
		{"hooks.example.com", "127.0.0.1:80", false},
		{"hooks.example.com", "[::1]:80", false},
		{"hooks.example.com", "100.64.0.1:80", false},
		{"hooks.example.com", "[fc00::1]:80", false},
		{"a.example.org", "203.0.113.7:443", true},
		{"a.example.org", "203.0.113.7:80", false},
		{"badexample.org", "203.0.113.7:443", false},
		{"other.example.com", "10.1.2.3:80", false},
		{"203.0.113.7", "203.0.113.7:80", false},
		{"127.0.0.1", "127.0.0.1:9000", true},
		{"127.0.0.1", "127.0.0.1:8083", false},
	} {
		to := netip.MustParseAddrPort(c.to)
		if err := list.checkAddress(c.host, to); (err == nil) != c.isAllowed {
			t.Errorf("%s at %s: got %v", c.host, c.to, err)
		}
		if allowlist(t).checkAddress(c.host, to) == nil {
			t.Errorf("an empty list allows %s at %s", c.host, c.to)
		}
	}
}

func TestNoListAllowsReservedAddresses(t *testing.T) {
	list := allowlist(t, "*", "0.0.0.0/0", "::/0")
	for _, text := range []string{"169.254.1.1", "0.0.0.0", "::", "224.0.0.1", "fe80::1", "::ffff:127.0.0.1", "64:ff9b::a00:1", "fc00::1%a"} {
		to := netip.AddrPortFrom(netip.MustParseAddr(text), 80)
		if list.checkAddress("example.com", to) == nil || list.checkAddress(text, to) == nil {
			t.Errorf("%s is allowed", text)
		}
	}
}

func TestURLsAreCheckedByTheirHosts(t *testing.T) {
	list := allowlist(t, "example.com:443")
	for url, isAllowed := range map[string]bool{
		"https://example.com/a?b":           true,
		"http://example.com/":               false,
		"https://example.com@other.example": false,
		"https://2130706433/":               false,
		"ftp://example.com:443/":            false,
		"https://example.com:65979/":        false,
	} {
		if err := list.CheckURL(url); (err == nil) != isAllowed {
			t.Errorf("%s: got %v", url, err)
		}
	}
	if _, err := ParseAllowlist("hosts", []string{"https://example.com"}); err == nil {
		t.Error("a URL is accepted as an entry")
	}
}

func TestRestrictedTransportReachesOnlyListedServers(t *testing.T) {
	var unwantedCalls atomic.Int32
	unlisted := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { unwantedCalls.Add(1) }))
	defer unlisted.Close()
	listed := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/moved" {
			http.Redirect(w, r, unlisted.URL, http.StatusFound)
		}
	}))
	defer listed.Close()
	list := allowlist(t, strings.TrimPrefix(listed.URL, "http://"))

	for name, c := range map[string]struct {
		url, proxy string
		want       error
	}{
		"listed":                     {listed.URL, "", nil},
		"unlisted":                   {unlisted.URL, "", ErrNotAllowed},
		"redirected":                 {listed.URL + "/moved", "", ErrNotAllowed},
		"listed behind a proxy":      {listed.URL, listed.URL, nil},
		"unlisted behind a proxy":    {unlisted.URL, listed.URL, ErrNotAllowed},
		"listed with unlisted proxy": {listed.URL, unlisted.URL, ErrNotAllowed},
	} {
		transport := NewTransport(nil, time.Minute)
		if proxy, _ := url.Parse(c.proxy); c.proxy != "" {
			transport.Proxy = http.ProxyURL(proxy)
		}
		list.Restrict(transport, time.Minute)
		request, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, c.url, nil)

		response, err := (&http.Client{Transport: transport}).Do(request)
		if err == nil {
			response.Body.Close()
		}
		transport.CloseIdleConnections()

		if !errors.Is(err, c.want) || unwantedCalls.Load() > 0 {
			t.Errorf("%s: got %v after %d calls of the unlisted server, want %v", name, err, unwantedCalls.Load(), c.want)
		}
	}
}
