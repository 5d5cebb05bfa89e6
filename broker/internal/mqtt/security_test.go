package mqtt

import (
	"crypto/tls"
	"log/slog"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/penstockio/penstock/broker/disk"
	"github.com/penstockio/penstock/broker/internal/mqtt/packet"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/access/accesstest"
	"github.com/penstockio/penstock/internal/access/servertls"
	"github.com/penstockio/penstock/internal/test/testenv"
)

// withUsers makes the users admin, who is a super user, and fleet. The devices of fleet may use their own names.
func withUsers(h *harness) {
	h.users, _ = accesstest.NewStore(access.Config{})
	for _, user := range []access.User{{Name: "admin", IsSuper: true}, {Name: "fleet"}} {
		accesstest.PutUser(h.t, h.users, user)
	}
	accesstest.Allow(h.t, h.users, "User:fleet", access.MQTTFilter, "%u/%c/#", access.Read, access.Write)
	accesstest.Allow(h.t, h.users, "User:fleet", access.MQTTFilter, "cmd/%c/set", access.Read, access.Write)
	accesstest.Allow(h.t, h.users, "User:fleet", access.Topic, "devices", access.Read, access.Write)
}

func as(user, id string) hello {
	l := persistent(id)
	l.user, l.password = user, user+"-secret"
	return l
}

func (h *harness) deny(op access.Operation, t access.ResourceType, name string) {
	accesstest.Change(h.t, h.users, func(c *access.Changes) error {
		return c.AddRule(access.Rule{Subject: "User:fleet", IsDenial: true, Operation: op, Type: t, Name: name, From: access.Any})
	})
}

func TestACLsCoverFiltersAndTopics(t *testing.T) {
	h := newHarness(t, withUsers)
	device, admin := h.connect(v5, as("fleet", "7")), h.connect(v5, as("admin", "7"))
	h.deny(access.All, access.MQTTFilter, "+/+/secret")

	got := device.trySubscribe(1, nil, "fleet/7/#", "fleet/+/a", "#", "fleet/7/secret", "cmd/7/set", "$share/g/fleet/7/+", "$share/g/fleet/7/a")
	if string(got) != "\x01\x87\x87\x87\x87\x87\x01" {
		t.Errorf("the SUBACK has %x", got)
	}
	for _, name := range []string{"fleet/8/a", "fleet/7/secret", "cmd/7/set", "$SYS/a"} {
		if reason := device.send(packet.Publish{Topic: name, QoS: 2}); reason != packet.NotAuthorized {
			t.Errorf("%s has got %v", name, reason)
		}
	}
	admin.retain("fleet/7/secret", "x", 1)
	admin.publish("fleet/7/b", "x", 1)
	device.expectMessages("fleet/7/b x 1")

	h.deny(access.Read, access.Topic, "devices")
	admin.publish("fleet/7/b", "x", 1)
	eventually(t, "both messages are held back", func() bool { return h.metric("messages_total", "denied") == 2 })
	device.ping()
}

func TestClientIDIsNoWayAroundACLs(t *testing.T) {
	h := newHarness(t, withUsers)
	for _, id := range []string{"#", "+", "7/a"} {
		if got := h.connect(v5, as("fleet", id)).trySubscribe(1, nil, "fleet/7/a/b", "fleet/7/a"); string(got) != "\x87\x87" {
			t.Errorf("%q has got %x", id, got)
		}
	}

	withWill := as("fleet", "7")
	withWill.will = will("fleet/8/state", nil)
	h.dial(v5).logIn(withWill, packet.NotAuthorized)
	old := h.connect(packet.V311, as("fleet", "7"))
	old.send(packet.Publish{Topic: "fleet/8/a"})
	if old.expectEnd(0); len(h.records("devices")) > 0 {
		t.Error("a message was stored")
	}
}

func TestLogins(t *testing.T) {
	authority := testenv.NewAuthority(t)
	h := newHarness(t, withUsers, func(h *harness) {
		var err error
		h.cfg.AllowsPlainPasswords = false
		h.cfg.TLS, err = servertls.New(map[string]string{"ssl.keystore.location": authority.Issue("localhost").File}, slog.New(slog.DiscardHandler))
		must(t, err)
	})
	secured := func(v packet.Version) *client {
		socket, err := tls.Dial("tcp", h.address, authority.ClientConfig())
		must(t, err)
		return newClient(t, socket, v)
	}

	h.dial(v5).logIn(as("fleet", "7"), packet.NotAuthorized)
	secured(packet.V311).logIn(hello{}, 5)
	secured(packet.V311).logIn(hello{user: "fleet", password: "wrong"}, 4)
	c := secured(v5)
	c.logIn(as("fleet", "7"), 0)
	c.subscribe(1, "fleet/7/a").publish("fleet/7/a", strings.Repeat("x", 100_000), 0)
	c.receive(1)

	accesstest.EditUser(t, h.users, "fleet", func(u *access.User) { u.IsDisabled = true })
	c.expectEnd(packet.NotAuthorized)
}

func TestInternalTopicsCannotBeMapped(t *testing.T) {
	users := access.NewStore(access.Config{WorkerTopics: []string{"connect-configs"}})
	for _, name := range []string{"__consumer_offsets", "_schemas", "connect-configs"} {
		s := &Server{Backend: Backend{Access: users}, mappedTopics: []string{name}}

		if err := s.createTopics(t.Context()); err == nil {
			t.Errorf("%s was accepted", name)
		}
	}
}

func TestFullDiskRefusesMessagesUntilThereIsSpace(t *testing.T) {
	h := newHarness(t)
	h.connect(v5, persistent("s")).subscribe(1, "a").disconnect()
	pub := h.connect(v5, hello{})
	var isFull atomic.Bool
	h.disk.SetFault(func(op disk.Op, _ string) error {
		if op == disk.OpCreate && isFull.Load() {
			return syscall.ENOSPC
		}
		return nil
	})
	isFull.Store(true)

	stored, large := 0, make([]byte, 500<<10)
	var reason packet.Reason
	for ; reason == 0; stored++ {
		reason = pub.send(packet.Publish{Topic: "a", QoS: 1, Payload: large})
	}
	isFull.Store(false)
	eventually(t, "messages are stored again", func() bool { return pub.send(packet.Publish{Topic: "a", QoS: 1}) == 0 })

	if got := h.connect(v5, persistent("s")).receive(stored); reason != packet.QuotaExceeded || len(got[stored-1].Payload) != 0 {
		t.Errorf("the reason is %v, and the last of %d messages has %d bytes", reason, stored, len(got[stored-1].Payload))
	}
}
