package sharegroup

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// modelMessage is a message in the model, which has one for each offset.
type modelMessage struct {
	holder     string
	deliveries int16
	due        time.Duration // as machine.clockOffset
	isDone     bool
	isDead     bool
}

type model struct {
	*machine
	random   *rand.Rand
	messages []modelMessage
}

const modelLimit = 3

// TestAgainstModel does random things to a group, and to a list of messages that says what must come of them. The
// power is cut right after an answer, so all that was answered must be durable.
func TestAgainstModel(t *testing.T) {
	tier.In(t, tier.Quick, tier.Seeds)
	m := &model{machine: newMachine(t, nil), random: rand.New(rand.NewPCG(testenv.Seed(t), 1))}
	m.create("g", map[string]string{
		"share.delivery.count.limit":    "3",
		"share.record.lock.duration.ms": "3600000",
		"penstock.share.retry.delays":   "0s,2h",
	})

	for range testenv.Rounds(3000, 20_000) {
		member := []string{"a", "b", "c"}[m.random.IntN(3)]
		switch n := m.random.IntN(100); {
		case n < 10:
			m.produceSome()
		case n < 45:
			m.fetch(member)
		case n < 88:
			m.acknowledgeSome(member)
		case n < 95:
			m.clockOffset.Add(int64(time.Hour))
		case n < 99:
			m.replayOne()
		default:
			m.crash()
		}
	}
}

func (m *model) now() time.Duration { return time.Duration(m.clockOffset.Load()) }

func (m *model) produceSome() {
	delays := make([]time.Duration, 1+m.random.IntN(8))
	for i := range delays {
		delays[i] = time.Duration(max(m.random.IntN(8)-4, 0)) * time.Hour
		m.messages = append(m.messages, modelMessage{due: m.now() + delays[i]})
	}
	m.produce(delays...)
}

// fetch checks that a member gets the lowest offsets that are available, and a last try alone.
func (m *model) fetch(member string) {
	limit := 1 + m.random.IntN(10)
	var want, got []Range
	for offset := range int64(len(m.messages)) {
		message := &m.messages[offset]
		if len(want) == limit || message.isDone || message.holder != "" || message.due > m.now() {
			continue
		}
		isLastTry := message.deliveries == modelLimit-1
		if !isLastTry || len(want) == 0 {
			message.holder = member
			message.deliveries++
			want = append(want, Range{offset, offset, message.deliveries})
		}
		if isLastTry {
			break
		}
	}

	result := m.call(member, exactly(int64(limit)))
	for _, r := range result.Acquired {
		for offset := r.First; offset <= r.Last; offset++ {
			got = append(got, Range{offset, offset, r.Deliveries})
		}
	}
	if result.FetchErr != nil || !slices.Equal(got, want) {
		m.t.Fatalf("member %s got %v, %v; want %v", member, got, result.FetchErr, want)
	}
}

// acknowledgeSome acknowledges messages of a member, and sometimes one that it does not hold.
func (m *model) acknowledgeSome(member string) {
	var acks []Acknowledgement
	isValid := true
	for offset, message := range m.messages {
		isMistake := message.holder != member && m.random.IntN(10*len(m.messages)) == 0
		if isMistake || message.holder == member && m.random.IntN(2) == 0 {
			ackType := []int8{AckAccept, AckRelease, AckRelease, AckReject}[m.random.IntN(4)]
			acks = append(acks, Acknowledgement{int64(offset), int64(offset), []int8{ackType}})
			isValid = isValid && !isMistake
		}
	}
	if err := m.call(member, Limits{}, acks...).AcknowledgeErr; (err == nil) != isValid {
		m.t.Fatalf("member %s has acknowledged %v, and got %v", member, acks, err)
	}
	if !isValid {
		return
	}

	for _, a := range acks {
		message := &m.messages[a.First]
		message.holder = ""
		message.isDead = a.Types[0] == AckReject || a.Types[0] == AckRelease && message.deliveries == modelLimit
		message.isDone = message.isDead || a.Types[0] == AckAccept
		if message.deliveries > 1 {
			message.due = m.now() + 2*time.Hour
		}
	}
}

func (m *model) replayOne() {
	var want []int64
	var lag int64
	for offset, message := range m.messages {
		if message.isDead {
			want = append(want, int64(offset))
		}
		if !message.isDone {
			lag++
		}
	}
	d, _ := m.Describe("g")
	if got := m.deadOffsets(); !slices.Equal(got, want) || d.DeadLetters != int64(len(want)) || m.Positions("g")[0].Lag != lag {
		m.t.Fatalf("the group is %+v at %+v with dead letters %v; want %v and a lag of %d", d, m.Positions("g"), got, want, lag)
	}
	if len(want) == 0 {
		return
	}

	offset := want[m.random.IntN(len(want))]
	errs, err := m.RemoveDeadLetters("g", Removal{Messages: []MessageID{{Topic: "jobs", Offset: offset}}, Action: Replay})
	must(m.t, err)
	must(m.t, errs[0])
	m.messages[offset] = modelMessage{}
}

func (m *model) crash() {
	m.cfg.WasRepaired = true // so that the start checks the references
	m.cutPower(m.random)
	for i := range m.messages {
		if message := &m.messages[i]; message.holder != "" {
			message.holder = ""
			message.deliveries--
		}
	}
}
