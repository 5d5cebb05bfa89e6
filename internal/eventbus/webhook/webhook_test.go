package webhook

import (
	"net/http"
	"testing"
	"time"
)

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
