package eventbus

import (
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

//tier:long These tests run the event bus on a real server.

func TestACLsLimitBusesAndTheirRules(t *testing.T) {
	tier.In(t, tier.Full)
	const password, rule = "a-long-password-1", "/buses/shop/rules/r"
	s := startServer(t)
	s.command(t, password, "user", "create", "admin", "--super")
	s.command(t, password, "user", "create", "ann")
	admin, ann := server{s.Penstock, []string{"admin", password}}, server{s.Penstock, []string{"ann", password}}
	acl := func(verb string, args ...string) {
		s.command(t, "", append([]string{"acl", verb, "--user", "ann"}, args...)...)
	}
	to := func(target string) string {
		return `{"pattern": {"type": ["order"]}, "targets": {"t": ` + target + `}}`
	}
	admin.expect(t, 201, "PUT", "/buses/bank", `{"webhooks": {"in": {"scheme": "token", "secrets": ["t0ken"]}}}`)
	acl("add", "--allow", "--bus", "shop", "--op", "all")

	s.expect(t, 401, "POST", "/buses/bank/events", "1", binary("1")...)
	for range 60 { // more than a connection without a login may send at once
		s.expect(t, 202, "POST", "/buses/bank/webhooks/in", "{}", "X-Webhook-Token", "t0ken")
	}
	if !strings.Contains(admin.expect(t, 200, "GET", "/metrics", ""), `reason="request_rate_before_login"} 0`) {
		t.Error("signed requests were held back")
	}
	ann.expect(t, 404, "POST", "/buses/bank/events", "1", binary("1")...)
	ann.expect(t, 403, "PUT", "/buses/bank", "{}")
	ann.expect(t, 403, "PUT", "/buses/shop", `{"sources": ["payments"]}`)
	ann.expect(t, 201, "PUT", "/buses/shop", "{}")
	ann.expect(t, 403, "PUT", rule, to(`{"topic": "out"}`))
	ann.expect(t, 403, "PUT", rule, to(`{"bus": "bank"}`))
	ann.expect(t, 403, "PUT", rule, to(`{"sink": {"connector.class": "file-sink"}}`))
	if list := ann.expect(t, 200, "GET", "/buses", ""); strings.Contains(list, "bank") {
		t.Errorf("ann sees %s", list)
	}

	hook, other := newReceiver(t, nil), newReceiver(t, nil)
	admin.expect(t, 204, "PUT", rule, to(hook.target(`"secrets": ["`+secret+`"]`)))
	ann.expect(t, 403, "PUT", rule, to(other.target(`"secrets": ["[hidden]"]`)))
	ann.expect(t, 204, "PUT", rule, to(hook.target(`"secrets": ["[hidden]"]`)))
	ann.expect(t, 202, "POST", "/buses/shop/events", "text", binary("1", "Content-Type", "text/plain")...)
	if c := hook.await(t, 1)["1"]; c.Get("Webhook-Signature") == "" {
		t.Errorf("the sealed secret is lost: %v", c)
	}

	audited := admin.expect(t, 200, "GET", "/api/v1/access/audit/events?q=put-bus", "")
	if !strings.Contains(audited, hook.URL) || strings.Contains(audited, secret) || strings.Contains(audited, "t0ken") {
		t.Errorf("the audit log has %s", audited)
	}

	acl("add", "--allow", "--topic", "out", "--op", "all")
	ann.expect(t, 204, "PUT", rule, to(`{"topic": "out"}`))
	acl("add", "--deny", "--topic", "out", "--op", "write")
	ann.publish(t, "shop", event("2", "order", "1"))
	if letter := ann.awaitDeadLetters(t, "shop", 1)[0]; !strings.Contains(letter.Message, "write on topic out") {
		t.Errorf("the dead letter is %+v", letter)
	}

	admin.expect(t, 204, "PUT", "/buses/shop", `{"sources": ["payments"]}`)
	ann.expect(t, 403, "POST", "/buses/shop/replays", `{"name": "old", "from": "2020-01-01T00:00:00Z", "rules": ["r"]}`)

	ann.expect(t, 204, "PUT", "/buses/shop", `{"webhooks": {"in": {"scheme": "token", "secrets": ["hers"]}}}`)
	s.expect(t, 202, "POST", "/buses/shop/webhooks/in", "{}", "X-Webhook-Token", "hers")
	acl("add", "--deny", "--bus", "shop", "--op", "write")
	s.expect(t, 401, "POST", "/buses/shop/webhooks/in", "{}", "X-Webhook-Token", "hers")
}

func TestWebhooksStopWithTheirOwner(t *testing.T) {
	tier.In(t, tier.Full)
	const password = "a-long-password-1"
	s := startServer(t)
	s.command(t, password, "user", "create", "admin", "--super")
	admin := server{s.Penstock, []string{"admin", password}}

	for user, revoke := range map[string][]string{
		"disabled": {"user", "disable", "disabled"},
		"deleted":  {"user", "delete", "deleted", "--yes"},
		"denied":   {"acl", "add", "--deny", "--user", "denied", "--bus", "denied", "--op", "all"},
	} {
		s.command(t, password, "user", "create", user)
		s.command(t, "", "acl", "add", "--allow", "--user", user, "--bus", user, "--op", "all")
		owner, bus := server{s.Penstock, []string{user, password}}, "/buses/"+user
		var isUp atomic.Bool
		hook := newReceiver(t, func(http.ResponseWriter, *http.Request) int {
			return map[bool]int{false: http.StatusServiceUnavailable, true: http.StatusNoContent}[isUp.Load()]
		})
		targets := `{"t": ` + hook.target(`"delay_ms": 20, "max_delay_ms": 100, "attempts": 1000`) + `}`
		owner.expect(t, 201, "PUT", bus, `{"webhooks": {"in": {"scheme": "token", "secrets": ["t0ken"]}}}`)
		owner.putRule(t, user, "r", `{"source": ["/webhooks/in"]}`, targets)
		s.expect(t, 202, "POST", bus+"/webhooks/in", "{}", "X-Webhook-Token", "t0ken")
		testenv.Eventually(t, patience, "the event is queued", func() bool { return len(hook.all()) > 0 })

		s.command(t, "", revoke...)

		s.expect(t, 401, "POST", bus+"/webhooks/in", "{}", "X-Webhook-Token", "t0ken")
		testenv.Eventually(t, patience, "the rule says why it calls nothing", func() bool {
			return strings.Contains(admin.expect(t, 200, "GET", bus+"/rules/r", ""), "its owner "+user)
		})

		isUp.Store(true)
		admin.putRule(t, user, "r", `{"source": ["/webhooks/in"]}`, targets)
		hook.await(t, 1)
	}
}
