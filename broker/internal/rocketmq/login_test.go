package rocketmq

import (
	"crypto/hmac"
	"crypto/sha1"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/penstockio/penstock/broker/internal/serving"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/access/accesstest"
	"github.com/penstockio/penstock/internal/access/admission"
	"github.com/penstockio/penstock/internal/access/audit"
)

// withUsers gives a harness the super user admin and the user shop. The secret of a user's access key is its name and
// "-key". The audit log may be nil.
func withUsers(log *audit.Log) func(*harness) {
	return func(h *harness) {
		h.users, _ = accesstest.NewStore(access.Config{Audit: log})
		h.cfg.OpenAccessKey = func(_, sealed string) (string, error) { return strings.TrimPrefix(sealed, "sealed:"), nil }
		accesstest.Change(h.t, h.users, func(c *access.Changes) error {
			if err := c.PutUser(access.User{Name: "admin", IsSuper: true, AccessKey: "sealed:admin-key"}); err != nil {
				return err
			}
			return c.PutUser(access.User{Name: "shop", AccessKey: "sealed:shop-key"})
		})
	}
}

// signed returns the metadata of a client with an access key.
func signed(user, secret string, at time.Time) []string {
	dateTime := at.UTC().Format(dateTimeLayout)
	mac := hmac.New(sha1.New, []byte(secret))
	mac.Write([]byte(dateTime))
	const format = "%s Credential=%s//Rocketmq, SignedHeaders=x-mq-date-time, Signature=%X"
	return []string{dateTimeKey, dateTime, authorizationKey, fmt.Sprintf(format, signatureScheme, user, mac.Sum(nil))}
}

func (h *harness) clientOf(user string) *client {
	return h.client("client", signed(user, user+"-key", time.Now())...)
}

func TestOnlyValidSignatureLogsIn(t *testing.T) {
	dir := t.TempDir()
	log := audit.New(audit.Config{Dir: dir}, slog.New(slog.DiscardHandler))
	h := newHarness(t, withUsers(log))
	m, now := newMessage("orders", "body"), time.Now()

	h.clientOf("admin").send(m)
	for _, pairs := range [][]string{
		nil,
		{authorizationKey, "nonsense"},
		signed("", "", now),
		signed("admin", "shop-key", now),
		signed("nobody", "", now),
		signed("admin", "admin-key", now.Add(-time.Hour)),
		signed("admin", "admin-key", now.Add(time.Hour)),
	} {
		expectCode(t, h.client("client", pairs...).trySend(m).Status, v2.Code_UNAUTHORIZED)
	}
	expectCode(t, h.clientOf("shop").trySend(m).Status, v2.Code_FORBIDDEN)

	must(t, log.Close())
	files, _ := filepath.Glob(filepath.Join(dir, "*.jsonl"))
	lines, err := os.ReadFile(files[0])
	must(t, err)
	for _, want := range []string{`"door":"rocketmq"`, "the signature is wrong", `"req":"SendMessage"`} {
		if !strings.Contains(string(lines), want) {
			t.Errorf("the audit log lacks %s:\n%s", want, lines)
		}
	}
	if strings.Contains(string(lines), "-key") {
		t.Errorf("the audit log has a secret:\n%s", lines)
	}
}

func TestLoginOfOneRequestDoesNotServeTheNext(t *testing.T) {
	h := newHarness(t, withUsers(nil))
	c := h.clientOf("admin")
	c.send(newMessage("orders", "body"))

	c.ctx = h.client("client").ctx // the same connection, without a signature

	expectCode(t, c.trySend(newMessage("orders", "body")).Status, v2.Code_UNAUTHORIZED)
}

func TestACLsApplyBeforeTopicIsLookedUp(t *testing.T) {
	h := newHarness(t, withUsers(nil), func(h *harness) { h.cfg.AllowsAnonymous = true })
	c := h.clientOf("shop")
	expectCode(t, c.route("missing", nil).Status, v2.Code_FORBIDDEN)

	accesstest.Allow(t, h.users, "User:shop", access.Topic, "orders", access.Write)

	expectCode(t, c.route("orders", nil).Status, v2.Code_OK)
	c.send(newMessage("orders", "body"))
	expectCode(t, h.client("anonymous").trySend(newMessage("orders", "body")).Status, v2.Code_FORBIDDEN)
}

func TestDeletedAccessKeyEndsItsSessionsOnly(t *testing.T) {
	h := newHarness(t, withUsers(nil), func(h *harness) { h.cfg.SessionTimeout = 3 * time.Second })
	shop, admin := h.clientOf("shop"), h.clientOf("admin") // they have the same client id
	stream, _, err := shop.openTelemetry(settingsOfProducer())
	must(t, err)
	_, _, err = admin.openTelemetry(settingsOfProducer())
	must(t, err)

	accesstest.EditUser(t, h.users, "shop", func(u *access.User) { u.AccessKey = "" })

	expectCode(t, shop.heartbeatAs(v2.ClientType_PRODUCER), v2.Code_UNAUTHORIZED)
	if command, err := stream.Recv(); err == nil {
		t.Errorf("the stream goes on with %v", command)
	}
	expectCode(t, admin.heartbeatAs(v2.ClientType_PRODUCER), v2.Code_OK)
}

func TestLimitsOfUserApply(t *testing.T) {
	h := newHarness(t, withUsers(nil), func(h *harness) { h.cfg.ConnectionsPerUser = 1 })
	accesstest.Change(t, h.users, func(c *access.Changes) error {
		entity := access.Entity{access.UserEntity: new("admin")}
		return c.SetQuota(access.Quota{Entity: entity, Limits: map[string]float64{access.ProducerByteRate: 100}})
	})
	c := h.clientOf("admin")

	c.send(newMessage("orders", strings.Repeat("b", 100_000)))

	status := c.trySend(newMessage("orders", "body")).Status
	if status.Code != v2.Code_TOO_MANY_REQUESTS || !strings.Contains(status.Message, "producer_byte_rate=100 ") {
		t.Errorf("a send beyond the quota got %v", status)
	}
	expectCode(t, c.route("orders", nil).Status, v2.Code_OK)
	expectCode(t, h.clientOf("admin").route("orders", nil).Status, v2.Code_TOO_MANY_REQUESTS)
}

func TestConnectionWithoutLoginIsClosed(t *testing.T) {
	const connections = "penstock_rocketmq_connections"
	refuseOne := func(c *client) { _, _ = c.QueryRoute(c.ctx, &v2.QueryRouteRequest{Topic: resource("orders")}) }

	t.Run("after the login timeout", func(t *testing.T) {
		h := newHarness(t, withUsers(nil), func(h *harness) { h.cfg.LoginTimeout = 200 * time.Millisecond })

		refuseOne(h.client("stranger"))

		eventually(t, "it is closed", func() bool {
			return h.metric(refusals, serving.RefusedLoginTimeout) > 0 && h.metric(connections, "") == 0
		})
	})

	t.Run("when too many logins are pending", func(t *testing.T) {
		h := newHarness(t, withUsers(nil), func(h *harness) {
			h.cfg.Admission, h.cfg.LoginTimeout = admission.DefaultLimits(), time.Hour
			h.cfg.Admission.Pending = 2
		})
		h.clientOf("admin").send(newMessage("orders", "body"))

		for range 5 {
			refuseOne(h.client("stranger"))
		}

		eventually(t, "two strangers and the user are left", func() bool { return h.metric(connections, "") == 3 })
		if got := h.metric(refusals, admission.TooManyPending); got != 3 {
			t.Errorf("%v connections were closed, want 3", got)
		}
	})

	t.Run("after many refusals, also if its login has ended", func(t *testing.T) {
		h := newHarness(t, withUsers(nil), func(h *harness) { h.cfg.LoginTimeout = time.Hour })
		shop := h.clientOf("shop")
		expectCode(t, shop.route("orders", nil).Status, v2.Code_FORBIDDEN)
		accesstest.EditUser(t, h.users, "shop", func(u *access.User) { u.AccessKey = "" })

		for range maxRefusalsBeforeLogin {
			expectCode(t, shop.route("orders", nil).Status, v2.Code_UNAUTHORIZED)
		}
		refuseOne(shop)

		eventually(t, "it is closed", func() bool { return h.metric(connections, "") == 0 })
	})
}
