package herder

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/penstockio/penstock/internal/errs"
	"github.com/penstockio/penstock/internal/test/kafkatest"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime/kafka/table"
	"github.com/penstockio/penstock/worker/internal/group"
	"github.com/penstockio/penstock/worker/topics"
)

// writeNothing begins a write and ends it at once.
func writeNothing(h *Herder, ctx context.Context) error {
	return h.writeGate.write(ctx, func(context.Context) error { return nil })
}

// TestAWorkerOutOfItsGroupRefusesWrites: it waits for a moment, in case the broker is just back, but not for longer.
func TestAWorkerOutOfItsGroupRefusesWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHerderWithoutBroker()
		h.membership.lost(errors.New("kafka is away"))
		h.membership.askBroker = func(ctx context.Context) error {
			<-ctx.Done()
			return ctx.Err()
		}

		for name, call := range map[string]func(context.Context, string) error{
			"pause":  h.Pause,
			"resume": h.Resume,
			"stop":   h.Stop,
			"delete": func(ctx context.Context, name string) error {
				_, err := h.Delete(ctx, name, api.DeleteOptions{})
				return err
			},
			"leader": func(ctx context.Context, _ string) error { _, err := h.Leader(ctx); return err },
		} {
			began := time.Now()
			err := call(t.Context(), "c")
			if errs.KindOf(err) != errs.Failed || !strings.Contains(err.Error(), "nothing was changed") {
				t.Errorf("%s: %v", name, err)
			}
			if !strings.Contains(err.Error(), "kafka is away") {
				t.Errorf("%s does not tell why the worker is out of its group: %v", name, err)
			}
			if took := time.Since(began); took < brokerPatience || took > 2*brokerPatience {
				t.Errorf("%s was refused after %v", name, took)
			}
		}
	})
}

func TestAWriteSucceedsWhenTheBrokerIsJustBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHerderWithoutBroker()
		h.membership.lost(errors.New("kafka is away"))
		h.membership.askBroker = func(context.Context) error {
			time.Sleep(brokerPatience / 2)
			time.AfterFunc(2*brokerPatience, func() { h.membership.assigned(group.Assignment{}) })
			return nil
		}

		if err := writeNothing(h, t.Context()); err != nil {
			t.Fatal(err)
		}
	})
}

// TestAWriteWaitsForTheMembership: from the moment when the broker answers again, a write waits until the
// worker is a member, but not for ever.
func TestAWriteWaitsForTheMembership(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHerderWithoutBroker()
		h.membership.lost(errors.New("kafka was away"))
		h.membership.brokerAnswered(true)
		if _, err := h.Leader(t.Context()); err == nil || errs.KindOf(err) == errs.Failed {
			t.Errorf("who leads must be asked again, but the error is final: %v", err)
		}

		time.AfterFunc(5*time.Second, func() { h.membership.assigned(group.Assignment{}) })
		began := time.Now()
		if err := writeNothing(h, t.Context()); err != nil || time.Since(began) < 5*time.Second {
			t.Errorf("a write while the worker rejoins: %v after %v", err, time.Since(began))
		}

		h.membership.lost(errors.New("kafka was away"))
		h.membership.brokerAnswered(true)
		began = time.Now()
		if err := writeNothing(h, t.Context()); err == nil || time.Since(began) < writeTimeout {
			t.Errorf("a write while the worker never rejoins: %v after %v", err, time.Since(began))
		}
	})
}

func TestAWriteWaitsForEarlierOnesButNotForEver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHerderWithoutBroker()
		firstEnded := make(chan error, 1)
		go func() {
			firstEnded <- h.writeGate.write(t.Context(), func(ctx context.Context) error {
				<-ctx.Done()
				time.Sleep(time.Second)
				return ctx.Err()
			})
		}()
		synctest.Wait()

		began := time.Now()
		err := h.Pause(t.Context(), "c")

		if err == nil || !strings.Contains(err.Error(), "Nothing was changed") || time.Since(began) != writeTimeout {
			t.Errorf("a write after another one: %v after %v", err, time.Since(began))
		}
		if err := <-firstEnded; !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("the write before it ended with %v", err)
		}
	})
}

func TestAWriteOutlivesItsCallerButNotTheWorker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHerderWithoutBroker()
		caller, hangUp := context.WithCancel(t.Context())

		err := h.writeGate.write(caller, func(ctx context.Context) error {
			hangUp()
			if ctx.Err() != nil {
				t.Error("a caller that went away has ended its write")
			}
			h.loop.stop()
			<-ctx.Done()
			return context.Cause(ctx)
		})

		if !errors.Is(err, errStopping) {
			t.Errorf("the write ended with %v", err)
		}
		if err := writeNothing(h, t.Context()); errs.KindOf(err) != errs.Failed {
			t.Errorf("a write after the worker has stopped: %v", err)
		}
	})
}

func TestStatesOfTheRightToWriteConfigurations(t *testing.T) {
	type step func(*writeGate)
	var (
		elect   step = (*writeGate).elect
		acquire step = (*writeGate).noteAcquired
		resign  step = (*writeGate).resign
		fail    step = func(c *writeGate) { c.noteFailure(errors.New("no answer"), 1) }
		fence   step = func(c *writeGate) { c.noteFailure(table.ErrFenced, 1) } // in a write that began in the first term
	)
	for name, test := range map[string]struct {
		steps []step
		want  writeRight
	}{
		"never elected":              {nil, following},
		"elected":                    {[]step{elect}, elected},
		"writing":                    {[]step{elect, acquire}, writing},
		"elected while it writes":    {[]step{elect, acquire, elect}, writing},
		"a write failed":             {[]step{elect, acquire, fail}, elected},
		"fenced":                     {[]step{elect, acquire, fence}, fenced},
		"elected after it is fenced": {[]step{elect, acquire, fence, elect}, elected},
		"elected before it notices":  {[]step{elect, acquire, elect, fence}, elected},
		"resigned":                   {[]step{elect, acquire, resign}, following},
		"acquired too late":          {[]step{elect, resign, acquire}, following},
	} {
		c := newHerderWithoutBroker().writeGate
		for _, do := range test.steps {
			do(c)
		}
		if got, _ := c.get(); got != test.want {
			t.Errorf("%s: the state is %d, want %d", name, got, test.want)
		}
	}
}

// TestAFencedLeaderWritesNothingBeforeItIsElectedAgain has two workers that both believe that they lead.
func TestAFencedLeaderWritesNothingBeforeItIsElectedAgain(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	_, clients := kafkatest.NewCluster(t)
	old := startLeader(ctx, t, clients)
	createConnectors(ctx, t, old, map[string]string{"by": "old"}, "c")
	successor := startLeader(ctx, t, clients)
	createConnectors(ctx, t, successor, map[string]string{"by": "successor"}, "c")

	write := func() error {
		return old.writeGate.writeAsLeader(ctx, func(ctx context.Context, w *topics.ConfigWriter) error {
			return w.PutConnector(ctx, "c", map[string]string{"by": "old, again"}, nil)
		})
	}
	for range 2 {
		if err := write(); errs.KindOf(err) != errs.Rebalancing {
			t.Errorf("the old leader's write: %v", err)
		}
	}
	if got, _ := successor.cfg.Configs.Get("c"); got.Config["by"] != "successor" {
		t.Errorf("the configuration is %v", got.Config)
	}

	old.writeGate.elect()
	if err := write(); err != nil {
		t.Errorf("the old leader's write after it was elected again: %v", err)
	}
}

func TestStatesOfTheMembership(t *testing.T) {
	type step func(*membership)
	var (
		join       step = func(m *membership) { m.assigned(group.Assignment{}) }
		loseSilent step = func(m *membership) { m.lost(errors.New("no answer")) }
		refuse     step = func(m *membership) { m.lost(kerr.UnknownMemberID) }
		answer     step = func(m *membership) { m.brokerAnswered(true) }
		noAnswer   step = func(m *membership) { m.brokerAnswered(false) }
	)
	for name, test := range map[string]struct {
		steps []step
		want  membershipState
	}{
		"never joined":                      {nil, notJoined},
		"joined":                            {[]step{join}, joined},
		"joined, and the broker is silent":  {[]step{join, noAnswer}, joined},
		"lost, since the broker is silent":  {[]step{join, loseSilent}, outOfGroup},
		"then the broker answers":           {[]step{join, loseSilent, answer}, rejoining},
		"then it is silent again":           {[]step{join, loseSilent, answer, noAnswer}, outOfGroup},
		"lost, since the broker refuses it": {[]step{join, refuse}, rejoining},
		"then the broker does not answer":   {[]step{join, refuse, noAnswer}, rejoining},
		"joined again":                      {[]step{join, loseSilent, join}, joined},
	} {
		m := &membership{}
		for _, do := range test.steps {
			do(m)
		}
		if got, _ := m.get(); got != test.want {
			t.Errorf("%s: the state is %d, want %d", name, got, test.want)
		}
	}
}

// newHerderWithoutBroker returns a herder that has a write gate, but no topics.
func newHerderWithoutBroker() *Herder {
	h := New(discardLog)
	h.writeGate = newWriteGate(h.loop.ctx, Config{}, h.membership, h.log)
	h.openWriters(Config{}, newTaskGate())
	return h
}
