package access_test

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/access/accesstest"
	"github.com/penstockio/penstock/internal/access/audit"
	"github.com/penstockio/penstock/internal/test/golden"
)

var validRule = access.Rule{Subject: "User:ann", Operation: access.Read, Type: access.Topic, Name: "orders", From: access.Any}

func putUser(user access.User) func(*access.Changes) error {
	return func(c *access.Changes) error { return c.PutUser(user) }
}

func addRule(rule access.Rule) func(*access.Changes) error {
	return func(c *access.Changes) error { return c.AddRule(rule) }
}

func TestOnlyALocalSessionEndsTheOpenModeAndOnlyWithASuperUser(t *testing.T) {
	store, _ := accesstest.NewStore(access.Config{})
	local, remote := store.LocalSession("test"), sessionOf(store, access.Anonymous, "127.0.0.1")
	admin := access.User{Name: "admin", IsSuper: true}

	for name, err := range map[string]error{
		"a super user from the network": store.Change(t.Context(), remote, putUser(admin)),
		"an ordinary user":              store.Change(t.Context(), local, putUser(access.User{Name: "ann"})),
		"a disabled super user":         store.Change(t.Context(), local, putUser(access.User{Name: "a", IsSuper: true, IsDisabled: true})),
		"a rule":                        store.Change(t.Context(), local, addRule(validRule)),
	} {
		if err == nil || !store.IsOpen() {
			t.Errorf("%s was accepted", name)
		}
	}

	accesstest.Change(t, store, putUser(admin))
	if store.IsOpen() || remote.IsAllowed(access.Read, access.Topic, "orders") {
		t.Error("the store is still open")
	}
}

func TestTheLastSuperUserStays(t *testing.T) {
	store, _ := accesstest.NewStore(access.Config{})
	accesstest.PutUser(t, store, access.User{Name: "a", IsSuper: true})
	accesstest.PutUser(t, store, access.User{Name: "b", IsSuper: true})

	for name, last := range map[string]func(*access.Changes) error{
		"deleted":  func(c *access.Changes) error { return c.DeleteUser("b") },
		"disabled": putUser(access.User{Name: "b", IsSuper: true, IsDisabled: true}),
		"demoted":  putUser(access.User{Name: "b"}),
	} {
		err := store.Change(t.Context(), store.LocalSession("test"), func(c *access.Changes) error {
			return errors.Join(c.DeleteUser("a"), last(c))
		})

		if err == nil || !strings.Contains(err.Error(), "last enabled super user") || len(store.Users()) != 2 {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestWhoMayAlterTheClusterCanNotTakeOverASuperUser(t *testing.T) {
	store, _ := newSecuredStore()
	accesstest.PutUser(t, store, access.User{Name: "admin", IsSuper: true})
	accesstest.Allow(t, store, "User:ann", access.Cluster, access.ClusterName, access.Alter)
	ann, bob := sessionOf(store, "ann", "10.0.0.1"), sessionOf(store, "bob", "10.0.0.1")

	for _, user := range []access.User{{Name: "admin"}, {Name: "root"}, {Name: "ann", IsSuper: true}} {
		if err := store.Change(t.Context(), ann, putUser(user)); !errors.Is(err, access.ErrDenied) {
			t.Errorf("%+v: %v", user, err)
		}
	}
	if err := store.Change(t.Context(), bob, addRule(validRule)); !errors.Is(err, access.ErrDenied) {
		t.Errorf("a user without rights adds a rule: %v", err)
	}
	if err := store.Change(t.Context(), ann, putUser(access.User{Name: "bob"})); err != nil {
		t.Errorf("an ordinary user: %v", err)
	}
}

func TestRulesThatWouldNotDoWhatTheySayAreRefused(t *testing.T) {
	for name, spoil := range map[string]func(*access.Rule){
		"no type of subject":   func(r *access.Rule) { r.Subject = "ann" },
		"a group":              func(r *access.Rule) { r.Subject = "Group:x" },
		"an empty user":        func(r *access.Rule) { r.Subject = "User:" },
		"any role":             func(r *access.Rule) { r.Subject = "Role:*" },
		"an empty name":        func(r *access.Rule) { r.Name = "" },
		"a long name":          func(r *access.Rule) { r.Name = strings.Repeat("x", 1025) },
		"a zero byte":          func(r *access.Rule) { r.Name = "a\x00" },
		"no UTF-8":             func(r *access.Rule) { r.Name = "a\xed\xa0\x80" },
		"a star inside":        func(r *access.Rule) { r.Name, r.IsPrefix = access.ParsePattern("a*b*") },
		"a star as prefix":     func(r *access.Rule) { r.Name, r.IsPrefix = "*", true },
		"a host name":          func(r *access.Rule) { r.From = "db.example.com" },
		"no operation":         func(r *access.Rule) { r.Operation = 0 },
		"a senseless one":      func(r *access.Rule) { r.Operation = access.IdempotentWrite },
		"an unknown type":      func(r *access.Rule) { r.Type = 99 },
		"another cluster name": func(r *access.Rule) { r.Type, r.Operation = access.Cluster, access.Alter },
	} {
		rule := validRule
		spoil(&rule)

		if err := rule.Check(); !errors.Is(err, access.ErrInvalid) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestSessionsEndWithTheirPasswordOrTheirUser(t *testing.T) {
	for name, c := range map[string]struct {
		change       func(*testing.T, *access.Store)
		endsPassword bool
		endsToken    bool
	}{
		"another role": {func(t *testing.T, s *access.Store) {
			accesstest.EditUser(t, s, "ann", func(u *access.User) { u.Roles = []string{"ops"} })
		}, false, false},
		"another password": {func(t *testing.T, s *access.Store) { accesstest.PutUser(t, s, access.User{Name: "ann"}) }, true, false},
		"deleted": {func(t *testing.T, s *access.Store) {
			accesstest.Change(t, s, func(c *access.Changes) error { return c.DeleteUser("ann") })
		}, true, true},
		"disabled": {func(t *testing.T, s *access.Store) {
			accesstest.EditUser(t, s, "ann", func(u *access.User) { u.IsDisabled = true })
		}, true, true},
	} {
		store, _ := newSecuredStore()
		accesstest.PutUser(t, store, access.User{Name: "ann"})
		accesstest.Change(t, store, addRule(validRule))
		ann, _ := store.User("ann")
		password := store.NewSession(access.Origin{}, access.Identity{User: "ann", Epoch: ann.Epoch})
		token := store.NewSession(access.Origin{}, access.Identity{User: "ann"})

		c.change(t, store)

		for s, ends := range map[*access.Session]bool{password: c.endsPassword, token: c.endsToken} {
			if (s.Ended() != nil) != ends || s.IsAllowed(access.Read, access.Topic, "orders") == ends {
				t.Errorf("%s: the session with the epoch %q has ended: %v", name, s.Epoch, s.Ended())
			}
		}
	}
}

func TestAChangeIsAuditedFirstAndFailsIfItCanNotBe(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "audit")
	log := audit.New(audit.Config{Dir: dir}, slog.New(slog.DiscardHandler))
	defer log.Close()
	store, records := accesstest.NewStore(access.Config{SuperUsers: []string{"root"}, Audit: log})
	if err := os.WriteFile(dir, nil, 0o600); err != nil { // a file in the place of the folder
		t.Fatal(err)
	}

	err := store.Change(t.Context(), store.LocalSession("test"), addRule(validRule))
	if err == nil || len(records.Records) > 0 || log.Problem() == nil {
		t.Fatalf("without an audit log: %v, %d records", err, len(records.Records))
	}

	if err := os.Remove(dir); err != nil {
		t.Fatal(err)
	}
	accesstest.PutUser(t, store, access.User{Name: "ann"})
	accesstest.EditUser(t, store, "ann", func(u *access.User) { u.IsDisabled = true })

	lines, _ := os.ReadFile(filepath.Join(dir, "audit-0000000000000001.jsonl"))
	for text, isWanted := range map[string]bool{
		`"before":{"name":"ann","super":false,"disabled":false`: true,
		`"after":{"name":"ann","super":false,"disabled":true`:   true,
		"stored_key": false,
		"ann-secret": false,
	} {
		if bytes.Contains(lines, []byte(text)) != isWanted {
			t.Errorf("%s in the audit log, want %v:\n%s", text, isWanted, lines)
		}
	}
}

func TestARecordThatCanNotBeReadLeavesOnlySuperUsers(t *testing.T) {
	store, _ := newSecuredStore()
	accesstest.Change(t, store, addRule(validRule))
	ann, root := sessionOf(store, "ann", "10.0.0.1"), sessionOf(store, "root", "10.0.0.1")

	store.Apply(access.Record{Key: "r/1", Value: []byte(`{"v":2,"rule":{}}`)})
	if store.Problem() == nil || ann.IsAllowed(access.Read, access.Topic, "orders") || !root.IsAllowed(access.Read, access.Topic, "x") {
		t.Errorf("with a record of a later version, the problem is %v", store.Problem())
	}

	store.Apply(access.Record{Key: "r/1"})
	if store.Problem() != nil || !ann.IsAllowed(access.Read, access.Topic, "orders") {
		t.Errorf("after its tombstone, the problem is %v", store.Problem())
	}
}

func TestRecordsHaveTheDocumentedFormat(t *testing.T) {
	store, log := newSecuredStore()
	store.Apply(access.Record{Key: "d/", Value: []byte(`{"v":1,"decoy":"AQI="}`)})
	salt := []byte("salt")
	user := access.User{Name: "ann", Roles: []string{"ops"}, Epoch: "E1", Credentials: []access.Credential{
		access.NewCredential(access.SCRAMSHA256, salt, 4096, access.SCRAMSHA256.SaltPassword("pencil", salt, 4096)),
	}}
	denial := access.Rule{
		Subject: "Role:ops", IsDenial: true, Operation: access.AlterConfigs, Type: access.Connector,
		Name: "shop-", IsPrefix: true, From: "10.0.0.0/8",
	}
	quota := access.Quota{
		Entity: access.Entity{access.UserEntity: new("ann"), access.ClientEntity: nil},
		Limits: map[string]float64{access.ProducerByteRate: 1000},
	}

	accesstest.Change(t, store, func(c *access.Changes) error {
		return errors.Join(c.PutUser(user), c.AddRule(validRule), c.AddRule(denial), c.SetQuota(quota), c.RemoveRule(validRule))
	})
	accesstest.Change(t, store, func(c *access.Changes) error {
		return c.PutUser(access.User{Name: "shop", AccessKey: "${sealed:0a1b2c3d:c2VhbGVk}"})
	})

	var text []byte
	for _, r := range log.Records {
		text = fmt.Appendf(text, "%s\t%s\n", r.Key, r.Value)
	}
	golden.Compare(t, "records.txt", text)
}

func TestTheMostSpecificQuotaAppliesForEachKey(t *testing.T) {
	store, _ := newSecuredStore()
	set := func(key string, rate float64, entity access.Entity) {
		accesstest.Change(t, store, func(c *access.Changes) error {
			return c.SetQuota(access.Quota{Entity: entity, Limits: map[string]float64{key: rate}})
		})
	}
	set(access.ConsumerByteRate, 99, access.Entity{"client-id": nil})

	for rank, entity := range []access.Entity{ // from the least specific
		{"client-id": nil},
		{"client-id": new("app")},
		{"user": nil},
		{"user": nil, "client-id": nil},
		{"user": nil, "client-id": new("app")},
		{"user": new("ann")},
		{"user": new("ann"), "client-id": nil},
		{"user": new("ann"), "client-id": new("app")},
	} {
		set(access.ProducerByteRate, float64(rank+1), entity)

		limits := store.ClientLimits("ann", "app")
		if limits[access.ProducerByteRate].Rate != float64(rank+1) || limits[access.ConsumerByteRate].Rate != 99 {
			t.Errorf("with %s the limits are %v", entity, limits)
		}
		_, isByClient := entity["client-id"]
		other := store.ClientLimits("ann", "other")[access.ProducerByteRate]
		if isShared := other.Account == limits[access.ProducerByteRate].Account; isShared == isByClient {
			t.Errorf("with %s two clients of a user share their limit: %v", entity, isShared)
		}
	}

	set(access.ConnectionCreationRate, 5, access.Entity{"ip": nil})
	set(access.ConnectionCreationRate, 7, access.Entity{"ip": new("10.0.0.1")})
	if a, b := store.ConnectionRate(netip.MustParseAddr("10.0.0.1")), store.ConnectionRate(netip.IPv6Loopback()); a != 7 || b != 5 {
		t.Errorf("the rates of connections are %v and %v", a, b)
	}
}

func TestLintNamesRulesThatDoMoreOrLessThanTheySeemTo(t *testing.T) {
	store, _ := newSecuredStore()
	accesstest.PutUser(t, store, access.User{Name: "ann"})
	accesstest.Change(t, store, addRule(validRule))
	if findings := store.Lint(); len(findings) > 0 {
		t.Fatal(findings)
	}

	accesstest.Allow(t, store, "User:anne", access.Topic, "*", access.Write)
	accesstest.Change(t, store, addRule(access.Rule{
		Subject: "User:*", IsDenial: true, Operation: access.Read, Type: access.Topic, Name: "ord", IsPrefix: true, From: "*",
	}))

	findings := strings.Join(store.Lint(), "\n")
	for _, want := range []string{"read topic:orders) has no effect", "includes the dead letters", "User:anne has ACLs"} {
		if !strings.Contains(findings, want) {
			t.Errorf("%q is not among\n%s", want, findings)
		}
	}
}

func FuzzApply(f *testing.F) {
	text, _ := os.ReadFile("testdata/records.txt")
	for line := range strings.Lines(string(text)) {
		key, value, _ := strings.Cut(line, "\t")
		f.Add(key, []byte(value))
	}

	f.Fuzz(func(_ *testing.T, key string, value []byte) {
		store := access.NewStore(access.Config{})
		store.Apply(access.Record{Key: key, Value: value})
		sessionOf(store, "ann", "10.0.0.1", "ops").Explain(access.Read, access.Topic, "orders")
		store.Lint()
		store.Apply(access.Record{Key: key})
	})
}

func TestNamesThatMisleadOrCannotLogInAreRefused(t *testing.T) {
	store, _ := accesstest.NewStore(access.Config{})
	accesstest.PutUser(t, store, access.User{Name: "admin", IsSuper: true})
	withPassword := func(name string) error {
		user := access.User{Name: name}
		if err := user.SetPassword("a long password"); err != nil {
			t.Fatal(err)
		}
		return store.Change(t.Context(), store.LocalSession("test"), putUser(user))
	}

	for _, name := range []string{"a:b", "bob ", " bob", "bob  smith", "bob\u3164", "bob\ufe0f", ".", ".."} {
		if err := withPassword(name); !errors.Is(err, access.ErrInvalid) {
			t.Errorf("the name %q got %v", name, err)
		}
	}
	for _, name := range []string{"bob", "CN=Bob Smith,O=Shop", "bob@example.com", "张伟"} {
		if err := withPassword(name); err != nil {
			t.Errorf("the name %q got %v", name, err)
		}
	}

	const ofToken = "system:serviceaccount:shop:till"
	accesstest.Change(t, store, putUser(access.User{Name: ofToken}))
	if err := withPassword(ofToken); !errors.Is(err, access.ErrInvalid) {
		t.Errorf("a password for %s got %v", ofToken, err)
	}
}
