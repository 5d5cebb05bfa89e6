package rocketmq

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// TestClassicKills kills the broker while Java's client sends and consumes. Kills.java checks that no acknowledged
// message is lost, and that each queue keeps its order.
func TestClassicKills(t *testing.T) {
	tier.In(t, tier.Clients, tier.Chaos)
	if !testenv.InLoopbackNamespace(t, "rocketmq-classic") {
		return
	}
	b := startClassicBroker(t)
	b.run(t, "", "topic create kills --partitions 4")
	client := startProgram(t, "the client", javaCommand(t, java5, "classic", b.nameServer, "Kills"))
	awaitProgress := func() {
		before := len(client.lines("progress"))
		client.await(t, "sends", func() bool { return len(client.lines("progress")) > before+1 })
	}

	random, kills := rand.New(rand.NewPCG(testenv.Seed(t), 0)), tier.Kills(100, 100)
	for range kills {
		awaitProgress()
		time.Sleep(time.Duration(random.IntN(20)) * time.Millisecond)
		b.Kill()
		b.Start(t)
	}
	awaitProgress()
	must(t, client.stdin.Close())

	verified := client.awaitEnd(t).lines("verified")
	if len(verified) != 1 {
		t.Fatalf("the client has failed: %v", client.lines("FAILED"))
	}
	t.Logf("%s messages and %d kills", verified[0], kills)
}
