package access_test

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/access/accesstest"
	"github.com/penstockio/penstock/internal/test/testenv"
)

// newSecuredStore returns a store without users that is not open.
func newSecuredStore() (*access.Store, *accesstest.Log) {
	return accesstest.NewStore(access.Config{SuperUsers: []string{"root"}})
}

func sessionOf(s *access.Store, user, address string, roles ...string) *access.Session {
	return s.NewSession(access.Origin{Address: netip.MustParseAddr(address)}, access.Identity{User: user, Roles: roles})
}

func pick[T any](r *rand.Rand, items ...T) T { return items[r.IntN(len(items))] }

// randomName returns a name from so few letters that many are prefixes of each other.
func randomName(r *rand.Rand) string {
	var name strings.Builder
	for range 1 + r.IntN(4) {
		name.WriteString(pick(r, "a", "b", "A", "é", "è"))
	}
	return name.String()
}

func randomRule(r *rand.Rand) access.Rule {
	rule := access.Rule{
		Subject:  pick(r, "User:ann", "User:bob", "User:*", "Role:ops"),
		IsDenial: r.IntN(5) == 0,
		Type:     pick(r, access.Topic, access.Group),
		From:     pick(r, "*", "*", "*", "10.0.0.1", "10.0.0.0/8", "2001:db8::/32"),
	}
	rule.Operation = pick(r, append(rule.Type.Operations(), access.All)...)
	rule.Name, rule.IsPrefix = access.ParsePattern(randomName(r) + pick(r, "", "*"))
	if r.IntN(30) == 0 {
		rule.Name, rule.IsPrefix = access.Any, false
	}
	return rule
}

// isAllowedByKafka decides as Kafka's documentation says, by looking at each rule.
func isAllowedByKafka(rules []access.Rule, s *access.Session, op access.Operation, t access.ResourceType, name string) bool {
	implying := map[access.Operation][]access.Operation{
		access.Describe:        {access.Read, access.Write, access.Delete, access.Alter},
		access.DescribeConfigs: {access.AlterConfigs},
	}

	isAllowed := false
	for _, r := range rules {
		isForSession := r.Subject == "User:*" || r.Subject == "User:"+s.User || r.Subject == "Role:ops" && len(s.Roles) > 0
		isForResource := r.Type == t && (r.Name == "*" || r.Name == name || r.IsPrefix && strings.HasPrefix(name, r.Name))
		isFromThere := r.From == "*" || r.From == s.Address.String() ||
			strings.Contains(r.From, "/") && netip.MustParsePrefix(r.From).Contains(s.Address)
		if !isForSession || !isForResource || !isFromThere {
			continue
		}

		isForOperation := r.Operation == op || r.Operation == access.All
		if r.IsDenial && isForOperation {
			return false
		}
		isAllowed = isAllowed || !r.IsDenial && (isForOperation || slices.Contains(implying[op], r.Operation))
	}
	return isAllowed
}

func TestDecisionsAreThoseOfALinearSearchWhileRulesComeAndGo(t *testing.T) {
	r := rand.New(rand.NewPCG(testenv.Seed(t), 0))
	store, log := newSecuredStore()
	var sessions []*access.Session
	for _, address := range []string{"10.0.0.1", "::ffff:10.2.0.1", "2001:db8::1", "192.168.0.1"} {
		sessions = append(sessions, sessionOf(store, "ann", address), sessionOf(store, "bob", address, "ops"))
	}

	const rounds, checksInRound = 500, 200
	var rules []access.Rule
	allowed := 0
	for range rounds {
		added, removed := randomRule(r), randomRule(r)
		if len(rules) > 40 {
			removed = pick(r, rules...)
		}
		rules = append(slices.DeleteFunc(rules, func(rule access.Rule) bool { return rule == removed }), added)
		accesstest.Change(t, store, func(c *access.Changes) error {
			if err := c.RemoveRule(removed); err != nil {
				return err
			}
			return c.AddRule(added)
		})

		for i := range checksInRound {
			s, resource, name := pick(r, sessions...), pick(r, access.Topic, access.Group), randomName(r)
			op := pick(r, resource.Operations()...)
			want := isAllowedByKafka(rules, s, op, resource, name)
			if s.IsAllowed(op, resource, name) != want {
				t.Fatalf("%s from %s, %s %s %s: want %v by the rules %v", s.User, s.Address, op, resource, name, want, rules)
			}
			if want {
				allowed++
			}

			if i%100 == 0 {
				if d := s.Explain(op, resource, name); (d.Rule != nil && !d.Rule.IsDenial) != want {
					t.Fatalf("%s, %s %s %s is explained as %+v", s.User, op, resource, name, d)
				}
				if want && !s.IsAllowedAny(op, resource) {
					t.Fatalf("%s may %s %s %s, but not any", s.User, op, resource, name)
				}
			}
		}
	}
	if allowed < rounds*checksInRound/50 {
		t.Errorf("only %d checks were allowed, so the test shows little", allowed)
	}

	restarted := access.NewStore(access.Config{})
	restarted.Apply(log.Records...)
	all := func(access.Rule) bool { return true }
	if !slices.Equal(restarted.Rules(all), store.Rules(all)) {
		t.Error("the log gives other rules than the store has")
	}
}

func TestADenialOfAWholePrefixLeavesNoNameAllowed(t *testing.T) {
	store, _ := newSecuredStore()
	accesstest.Allow(t, store, "User:ann", access.Topic, "shop.*", access.Write)
	ann := sessionOf(store, "ann", "10.0.0.1")

	for _, c := range []struct {
		denied string
		want   bool
	}{{"shop.", true}, {"shop.a*", true}, {"sh*", false}} {
		rule := access.Rule{Subject: "User:*", IsDenial: true, Operation: access.All, Type: access.Topic, From: access.Any}
		rule.Name, rule.IsPrefix = access.ParsePattern(c.denied)
		accesstest.Change(t, store, func(c *access.Changes) error { return c.AddRule(rule) })

		if got := ann.IsAllowedAny(access.Write, access.Topic); got != c.want {
			t.Errorf("after %s: %v", rule, got)
		}
	}
}

func TestAChangeAppliesToTheNextCheckOfEachGoroutine(t *testing.T) {
	store, _ := newSecuredStore()
	ann := sessionOf(store, "ann", "10.0.0.1")

	var all sync.WaitGroup
	for i := range 4 {
		all.Go(func() {
			rule := access.Rule{Subject: "User:ann", Operation: access.Read, Type: access.Topic, Name: fmt.Sprint(i), From: "*"}
			for round := range 200 {
				isAdded, change := round%2 == 0, (*access.Changes).RemoveRule
				if isAdded {
					change = (*access.Changes).AddRule
				}

				err := store.Change(t.Context(), store.LocalSession("test"), func(c *access.Changes) error { return change(c, rule) })
				if err != nil || ann.IsAllowed(access.Read, access.Topic, rule.Name) != isAdded {
					t.Errorf("round %d: the change has not applied (%v)", round, err)
					return
				}
			}
		})
	}
	all.Wait()
}

func TestOnlySuperUsersTouchTheTopicOfTheStore(t *testing.T) {
	open, _ := accesstest.NewStore(access.Config{})
	store, _ := newSecuredStore()
	accesstest.Allow(t, store, "User:ann", access.Topic, "*", access.All)
	accesstest.Allow(t, store, "User:ann", access.Topic, access.DefaultTopic, access.All)

	for _, op := range access.Topic.Operations() {
		for _, s := range []*access.Session{
			sessionOf(store, "ann", "10.0.0.1"), sessionOf(open, "ann", "127.0.0.1"), store.ConnectorSession("c", access.Identity{}),
		} {
			if s.IsAllowed(op, access.Topic, access.DefaultTopic) {
				t.Errorf("%s may %s", s.Principal(), op)
			}
		}

		destroys := op == access.Delete || op == access.Alter || op == access.AlterConfigs
		if sessionOf(store, "root", "10.0.0.1").IsAllowed(op, access.Topic, access.DefaultTopic) == destroys {
			t.Errorf("for a super user, %s is wrong", op)
		}
	}
}

func TestOnlyExactRulesOpenWhatBelongsToTheWorkers(t *testing.T) {
	const group, topic = "connect-cluster", "connect-configs"
	store, _ := accesstest.NewStore(access.Config{SuperUsers: []string{"root"}, WorkerGroup: group, WorkerTopics: []string{topic}})
	for kind, name := range map[access.ResourceType]string{access.Group: group, access.Topic: topic} {
		accesstest.Allow(t, store, "User:*", kind, "*", access.All)
		accesstest.Allow(t, store, "User:ann", kind, "connect-*", access.All)
		accesstest.Allow(t, store, "User:worker", kind, name, access.All)
		ann := sessionOf(store, "ann", "10.0.0.1")

		for _, op := range kind.Operations() {
			onlyLooks := op == access.Describe || op == access.DescribeConfigs
			for _, s := range []*access.Session{ann, store.ConnectorSession("c", ann.Identity)} {
				if s.IsAllowed(op, kind, name) != onlyLooks || !s.IsAllowed(op, kind, "connect-other") {
					t.Errorf("for %s, %s on %s is wrong", s.Principal(), op, name)
				}
			}
			if !sessionOf(store, "worker", "10.0.0.1").IsAllowed(op, kind, name) {
				t.Errorf("the worker may not %s %s", op, name)
			}
		}
		if reason := ann.Explain(access.Read, kind, name).Reason; !strings.Contains(reason, "exact name") {
			t.Errorf("the reason is %q", reason)
		}
	}
}

func TestAConnectorHasTheRightsOfItsOwnerAndItsOwn(t *testing.T) {
	store, _ := newSecuredStore()
	accesstest.Allow(t, store, "User:ann", access.Topic, "ann", access.Read)
	accesstest.Allow(t, store, "Connector:limited", access.Topic, "own", access.Read)

	for _, c := range []struct{ connector, owner, want string }{
		{"free", "", "ann own other"},
		{"free", "ann", "ann"},
		{"limited", "", "own"},
		{"limited", "ann", "ann own"},
	} {
		s := store.ConnectorSession(c.connector, access.Identity{User: c.owner})
		topics := slices.DeleteFunc([]string{"ann", "own", "other"}, func(name string) bool {
			return !s.IsAllowed(access.Read, access.Topic, name)
		})

		if got := strings.Join(topics, " "); got != c.want {
			t.Errorf("%s of %q may read %q, want %q", c.connector, c.owner, got, c.want)
		}
	}
}

// storeWithRules returns a session that has n rules of its own, and a name that each of them allows.
func storeWithRules(t testing.TB, n int, suffix string) (*access.Session, []string) {
	store, _ := newSecuredStore()
	r := rand.New(rand.NewPCG(1, 2))
	var names []string
	accesstest.Change(t, store, func(c *access.Changes) error {
		for i := range n {
			rule := access.Rule{Subject: "User:ann", Operation: access.Read, Type: access.Topic, From: access.Any}
			rule.Name, rule.IsPrefix = access.ParsePattern(fmt.Sprintf("company.team-%d.service-%d.%s", r.IntN(100), i, suffix))
			names = append(names, strings.TrimSuffix(rule.Name, "orders")+"orders")
			if err := c.AddRule(rule); err != nil {
				return err
			}
		}
		return nil
	})
	return sessionOf(store, "ann", "10.0.0.1"), names
}

func TestACheckAllocatesNothing(t *testing.T) {
	s, names := storeWithRules(t, 100, "*")

	allocations := testing.AllocsPerRun(100, func() { s.Check("Produce", access.Read, access.Topic, names[7]) })

	if allocations != 0 {
		t.Errorf("a check allocates %v times", allocations)
	}
}

// BenchmarkCheck asks for another topic each time, with 10,000 rules that are all for the asking user.
func BenchmarkCheck(b *testing.B) {
	for kind, suffix := range map[string]string{"prefixes": "*", "names": "orders"} {
		b.Run(kind, func(b *testing.B) {
			s, names := storeWithRules(b, 10_000, suffix)
			b.ReportAllocs()

			for i := 0; b.Loop(); i++ {
				if !s.Check("Fetch", access.Read, access.Topic, names[i%len(names)]) {
					b.Fatal("denied")
				}
			}
		})
	}
}

// BenchmarkLoad applies the records of 100,000 rules, as a start does.
func BenchmarkLoad(b *testing.B) {
	store, log := newSecuredStore()
	for user := range 100 {
		accesstest.Change(b, store, func(c *access.Changes) (err error) {
			for i := 0; i < 1000 && err == nil; i++ {
				err = c.AddRule(access.Rule{
					Subject: fmt.Sprint("User:", user), Operation: access.Read, Type: access.Topic, Name: fmt.Sprint(i), From: "*",
				})
			}
			return err
		})
	}

	for b.Loop() {
		access.NewStore(access.Config{}).Apply(log.Records...)
	}
}
