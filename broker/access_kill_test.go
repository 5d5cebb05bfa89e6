package broker

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// rulesOfAChange is so large that a change takes several batches.
const rulesOfAChange = 2500

func TestAChangeOfRulesIsWholeOrMissingAfterAKill(t *testing.T) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	t.Setenv(processSettings, "super.users=User:ANONYMOUS")
	dir := t.TempDir()
	p := startProcess(t, dir, reservedAddr())
	defer func() { p.kill() }()

	for round := range 4 {
		var acknowledged atomic.Int64
		userOf := func(change int64) string { return fmt.Sprintf("User:u%d-%d", round, change) }
		admin, done := impatientAdmin(t, p.addr), make(chan struct{})
		go func() {
			defer close(done)
			for allowManyTopics(t, admin, userOf(acknowledged.Load())) {
				acknowledged.Add(1)
			}
		}()
		waitFor(t, "a change is acknowledged", func() bool { return acknowledged.Load() > 0 })
		time.Sleep(rand.N(50 * time.Millisecond))

		p.kill()
		<-done
		p = startProcess(t, dir, p.addr)

		admin = impatientAdmin(t, p.addr)
		last, cutOff := countRules(t, admin, userOf(acknowledged.Load()-1)), countRules(t, admin, userOf(acknowledged.Load()))
		if last != rulesOfAChange || cutOff%rulesOfAChange != 0 {
			t.Fatalf("the last acknowledged change has %d rules, and the one that was cut off %d", last, cutOff)
		}
	}
}

func impatientAdmin(t *testing.T, addr string) *kadm.Client {
	admin, err := kadm.NewOptClient(kgo.SeedBrokers(addr), kgo.RequestRetries(0))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(admin.Close)
	return admin
}

func allowManyTopics(t *testing.T, admin *kadm.Client, user string) (isAcknowledged bool) {
	var topics []string
	for i := range rulesOfAChange {
		topics = append(topics, fmt.Sprintf("%0200d", i))
	}

	results, err := admin.CreateACLs(t.Context(), kadm.NewACLs().Allow(user).AllowHosts("*").Topics(topics...).
		Operations(kadm.OpRead).ResourcePatternType(kadm.ACLPatternLiteral))
	return err == nil && results[0].Err == nil
}

func countRules(t *testing.T, admin *kadm.Client, user string) int {
	results, err := admin.DescribeACLs(t.Context(), kadm.NewACLs().Allow(user).AllowHosts().AnyResource().
		Operations(kadm.OpRead).ResourcePatternType(kadm.ACLPatternAny))
	if err != nil || results[0].Err != nil {
		t.Fatal(results, err)
	}
	return len(results[0].Described)
}
