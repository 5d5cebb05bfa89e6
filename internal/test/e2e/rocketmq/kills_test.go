package rocketmq

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	mathrand "math/rand/v2"
	"sync"
	"testing"
	"time"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// TestKills kills the broker while producers send messages of all four types, and consumers of the baseline and of lanes that
// come and go acknowledge and retry them. No message may be lost whose send or commit was answered, none may come again
// after its acknowledgement was, and the messages of a message group must be worked on in their order.
func TestKills(t *testing.T) {
	tier.In(t, tier.Full, tier.Chaos)
	seed := testenv.Seed(t)
	p := startPenstock(t)
	p.run(t, "", "topic create kills --partitions 4 --config penstock.lane.header=lane")
	l := &ledger{t: t, messages: map[string]*history{}, lastSteps: map[string]int{}}

	consuming, stopConsuming := context.WithCancel(t.Context())
	producing, stopProducing := context.WithCancel(t.Context())
	var consumers, producers sync.WaitGroup
	defer func() {
		stopProducing()
		stopConsuming()
		producers.Wait()
		consumers.Wait()
	}()
	for i, group := range []string{"g", "g", "g", "g%lane%v2", "g%lane%v3"} {
		c := newLoadClient(t, consuming, p.endpoint(), "kills", group)
		must(t, c.subscribe())
		consumers.Go(func() { l.consume(c, mathrand.New(mathrand.NewPCG(seed, uint64(i)))) })
	}
	for i := range 8 {
		c := newLoadClient(t, consuming, p.endpoint(), "kills", "")
		producers.Go(func() { l.produce(producing, c, mathrand.New(mathrand.NewPCG(seed, uint64(100+i)))) })
	}

	random, kills := mathrand.New(mathrand.NewPCG(seed, 1000)), tier.Kills(5, 100)
	for range kills {
		_, before := l.count()
		testenv.Eventually(t, patience, "messages flow", func() bool { _, done := l.count(); return done > before+20 })
		time.Sleep(time.Duration(random.IntN(50)) * time.Millisecond)
		p.Kill()
		p.Start(t)
	}
	stopProducing()
	producers.Wait()

	testenv.Eventually(t, patience, "all messages are done", func() bool { open, _ := l.count(); return open == 0 })
	_, done := l.count()
	t.Logf("%d messages and %d kills", done, kills)
}

// ledger has what the clients know of each message, by its id.
type ledger struct {
	t *testing.T

	mu        sync.Mutex
	messages  map[string]*history
	lastSteps map[string]int // of each message group: the last step that was worked on
}

type history struct {
	step           int       // in its message group, from 1 on
	notBefore      time.Time // zero if it is not delayed
	isHidden       bool      // it is part of a transaction that no client has tried to commit
	mustCome       bool
	isAcknowledged bool
}

func (l *ledger) update(m *v2.Message, change func(*history)) {
	l.mu.Lock()
	defer l.mu.Unlock()

	id := m.SystemProperties.MessageId
	if l.messages[id] == nil {
		l.messages[id] = &history{}
	}
	change(l.messages[id])
}

func (l *ledger) count() (open, done int) {
	l.mu.Lock()
	defer l.mu.Unlock()

	for _, h := range l.messages {
		if h.isAcknowledged {
			done++
		} else if h.mustCome {
			open++
		}
	}
	return open, done
}

// insist repeats a request until it is answered, and reports whether that was with OK.
func (l *ledger) insist(c *loadClient, request func() error) bool {
	for c.ctx.Err() == nil {
		err := request()
		if _, isRefusal := errors.AsType[refusal](err); isRefusal && c.ctx.Err() == nil {
			l.t.Error(err)
			return false
		}
		if err == nil {
			return true
		}
	}
	return false
}

// produce sends until ctx ends. A send that is repeated is a new message, since the first one may exist.
func (l *ledger) produce(ctx context.Context, c *loadClient, random *mathrand.Rand) {
	groups := []string{rand.Text(), rand.Text(), rand.Text()}
	steps := map[string]int{}
	for ctx.Err() == nil {
		kind, group, lane := random.IntN(10), groups[random.IntN(len(groups))], fmt.Sprint("v", random.IntN(6))
		var m *v2.Message
		var entry *v2.SendResultEntry
		isSent := l.insist(c, func() (err error) {
			m = c.newMessage([]byte("body"))
			m.UserProperties = map[string]string{"lane": lane}
			l.update(m, func(h *history) {
				switch system := m.SystemProperties; {
				case kind < 6:
					system.MessageGroup, h.step = &group, steps[group]+1
				case kind == 6:
					h.notBefore = time.Now().Add(100 * time.Millisecond).Truncate(time.Millisecond)
					system.DeliveryTimestamp = timestamppb.New(h.notBefore)
				case kind < 9:
					system.MessageType, h.isHidden = v2.MessageType_TRANSACTION, true
				}
			})
			entry, err = c.send(m)
			return err
		})
		if !isSent {
			return
		}

		if kind < 6 {
			steps[group]++
		} else if kind == 7 || kind == 8 {
			isSent = l.decide(c, m, entry, kind == 7)
		}
		l.update(m, func(h *history) { h.mustCome = isSent })
		time.Sleep(time.Millisecond) // so that the consumers keep up
	}
}

// decide ends a transaction, and reports whether it is committed.
func (l *ledger) decide(c *loadClient, m *v2.Message, entry *v2.SendResultEntry, isCommit bool) bool {
	req := &v2.EndTransactionRequest{
		Topic:         c.topic,
		MessageId:     entry.MessageId,
		TransactionId: entry.TransactionId,
		Resolution:    v2.TransactionResolution_ROLLBACK,
	}
	if isCommit {
		req.Resolution = v2.TransactionResolution_COMMIT
		l.update(m, func(h *history) { h.isHidden = false })
	}
	return l.insist(c, func() error { return errorOf(c.EndTransaction(c.ctx, req)) }) && isCommit
}

// consume receives until the client's context ends. A consumer of a lane leaves for a while now and then.
func (l *ledger) consume(c *loadClient, random *mathrand.Rand) {
	for c.ctx.Err() == nil {
		var messages []*v2.Message
		attemptID := rand.Text()
		l.insist(c, func() (err error) {
			messages, err = c.receive(100*time.Millisecond, attemptID)
			return err
		})

		// After a message has failed, so do the later ones of its message group. They are given back first.
		var failed []*v2.Message
		hasFailed := map[string]bool{}
		for _, m := range messages {
			if group := m.SystemProperties.GetMessageGroup(); hasFailed[group] || random.IntN(50) == 0 {
				failed, hasFailed[group] = append([]*v2.Message{m}, failed...), group != ""
				continue
			}
			l.work(m)
			if l.insist(c, func() error { return c.ack(m) }) {
				l.update(m, func(h *history) { h.isAcknowledged = true })
			}
		}
		for _, m := range failed {
			l.retry(c, m)
		}

		if c.group.Name != "g" && random.IntN(20) == 0 {
			l.insist(c, c.subscribe)
			_, _ = c.NotifyClientTermination(c.ctx, &v2.NotifyClientTerminationRequest{Group: c.group}) // or it just stays
			time.Sleep(50 * time.Millisecond)
		}
	}
}

// retry asks for a message to be delivered again. If the first answer is lost, another consumer may have it by the second.
func (l *ledger) retry(c *loadClient, m *v2.Message) {
	l.insist(c, func() error {
		resp, err := c.ChangeInvisibleDuration(c.ctx, &v2.ChangeInvisibleDurationRequest{
			Group:             c.group,
			Topic:             c.topic,
			ReceiptHandle:     m.SystemProperties.GetReceiptHandle(),
			InvisibleDuration: durationpb.New(5 * time.Millisecond),
		})
		if resp.GetStatus().GetCode() == v2.Code_INVALID_RECEIPT_HANDLE {
			return nil
		}
		return errorOf(resp, err)
	})
}

// work checks a message on which a consumer works.
func (l *ledger) work(m *v2.Message) {
	l.update(m, func(h *history) {
		if h.isAcknowledged || h.isHidden || time.Now().Before(h.notBefore) {
			l.t.Errorf("a message has come that is %+v: %v", *h, m)
		}
		if group := m.SystemProperties.GetMessageGroup(); group != "" {
			if last := l.lastSteps[group]; h.step != last && h.step != last+1 {
				l.t.Errorf("step %d has come after step %d: %v", h.step, last, m)
			}
			l.lastSteps[group] = h.step
		}
	})
}
