package webhook

import (
	"net/http"
	"net/netip"
	"testing"
	"time"
)

func allowlist(t *testing.T, entries ...string) Allowlist {
	list, err := ParseAllowlist(entries)
	if err != nil {
		t.Fatal(err)
	}
	return list
}

// Check and CheckURL only compare: these tests open no socket and look up no name.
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
		if err := list.Check(c.host, to); (err == nil) != c.isAllowed {
			t.Errorf("%s at %s: got %v", c.host, c.to, err)
		}
		if (Allowlist{}).Check(c.host, to) == nil {
			t.Errorf("an empty list allows %s at %s", c.host, c.to)
		}
	}
}

func TestNoListAllowsReservedAddresses(t *testing.T) {
	list := allowlist(t, "*", "0.0.0.0/0", "::/0")
	for _, text := range []string{"169.254.1.1", "0.0.0.0", "::", "224.0.0.1", "fe80::1", "::ffff:127.0.0.1", "64:ff9b::a00:1", "fc00::1%a"} {
		to := netip.AddrPortFrom(netip.MustParseAddr(text), 80)
		if list.Check("example.com", to) == nil || list.Check(text, to) == nil {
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
	if _, err := ParseAllowlist([]string{"https://example.com"}); err == nil {
		t.Error("a URL is accepted as an entry")
	}
}

// The signatures were made with Python's hmac.
func TestRequestsOfServicesAreVerifiedAndNamed(t *testing.T) {
	const body = `{"id":"e1","type":"paid","action":"opened","object_kind":"push"}`
	now := time.Unix(1700000000, 0)

	for scheme, c := range map[string]struct {
		header    http.Header
		eventType string
	}{
		"github":   {http.Header{"X-Github-Event": {"issues"}, "X-Hub-Signature-256": {"sha256=bf4980046a0a3864c45c2422fd81e60e1c756289bad37ccc4d46fa907d54ff67"}}, "com.github.issues.opened"},
		"gitlab":   {http.Header{"X-Gitlab-Token": {"key"}}, "com.gitlab.push"},
		"token":    {http.Header{"X-Webhook-Token": {"key"}}, "paid"},
		"stripe":   {http.Header{"Stripe-Signature": {"t=1700000000,v1=00,v1=3aa74a22622cb83d5bdd5f4db1961725452ace6301908dc5210d36b1dc2a0b2f"}}, "com.stripe.paid"},
		"standard": {http.Header{idHeader: {"m"}, timestampHeader: {"1700000000"}, signatureHeader: {"v1,ibUcHirdzGBw7IM/k7lZbU/tAmiiPgKJAtLrIt6h5Ps="}}, "paid"},
	} {
		r := Request{c.header, []byte(body)}
		e, err := r.Event(scheme, "/webhooks/a", now)
		if r.Verify(scheme, []string{"old", "key"}, now) != nil || err != nil || e.Get("type") != c.eventType {
			t.Errorf("%s: the request is refused, or gives %v, %v", scheme, e, err)
		}
		if r.Verify(scheme, []string{"other", ""}, now) == nil || (Request{Body: r.Body}).Verify(scheme, []string{"key"}, now) == nil {
			t.Errorf("%s: a request without the secret is accepted", scheme)
		}
		if hasTime := scheme == "stripe" || scheme == "standard"; hasTime && r.Verify(scheme, []string{"key"}, now.Add(time.Hour)) == nil {
			t.Errorf("%s: an old request is accepted", scheme)
		}
	}
}
