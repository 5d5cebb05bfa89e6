package group

import (
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

const (
	testSession   = 10 * time.Second
	testRebalance = time.Minute
)

func newLease() *lease {
	return &lease{sessionTimeout: testSession, rebalanceTimeout: testRebalance, generation: -1}
}

func TestTheLeaseLastsASessionFromTheLastAnsweredRequest(t *testing.T) {
	now := time.Now()
	longAgo := now.Add(-testSession)
	answer := func(l *lease, memberID string, generation int32, sent time.Time, err error) {
		l.heartbeatAnswered(heartbeat{memberID, generation, sent}, err)
	}

	for name, test := range map[string]struct {
		do   func(*lease)
		want bool // whether the lease lasts
	}{
		"never joined": {
			func(*lease) {},
			false,
		},
		"joined": {
			func(l *lease) { l.joined("a", 1, now) },
			true,
		},
		"the request to join was sent long ago": {
			func(l *lease) { l.joined("a", 1, longAgo) },
			false,
		},
		"a heartbeat was answered": {
			func(l *lease) { l.joined("a", 1, longAgo); answer(l, "a", 1, now, nil) },
			true,
		},
		"a heartbeat of another member id was answered": {
			func(l *lease) { l.joined("a", 1, longAgo); answer(l, "b", 1, now, nil) },
			false,
		},
		"a heartbeat of an earlier generation was answered": {
			func(l *lease) { l.joined("a", 2, longAgo); answer(l, "a", 1, now, nil) },
			false,
		},
		"a heartbeat was not answered": {
			func(l *lease) { l.joined("a", 1, longAgo); answer(l, "a", 1, now, errors.New("no route")) },
			false,
		},
		"a rebalance begins": {
			func(l *lease) { l.joined("a", 1, longAgo); answer(l, "a", 1, now, kerr.RebalanceInProgress) },
			true,
		},
		"a rebalance waits for other members": {
			func(l *lease) {
				l.joined("a", 1, longAgo)
				l.beginJoin()
				answer(l, "a", 1, now, kerr.RebalanceInProgress)
			},
			true,
		},
		"a rebalance has waited too long for this worker": {
			func(l *lease) {
				l.joined("a", 1, longAgo)
				answer(l, "a", 1, now.Add(testSession-testRebalance), kerr.RebalanceInProgress)
				answer(l, "a", 1, now, kerr.RebalanceInProgress)
			},
			false,
		},
		"a rebalance has waited too long since the last heartbeat that met none": {
			func(l *lease) {
				deadline := now.Add(testSession - testRebalance) // a rebalance that began before this has lasted too long
				l.joined("a", 1, deadline.Add(-time.Second))
				answer(l, "a", 1, deadline.Add(time.Second), kerr.RebalanceInProgress)
				answer(l, "a", 1, now, kerr.RebalanceInProgress)
			},
			false,
		},
		"answers come out of order": {
			func(l *lease) { l.joined("a", 1, now); answer(l, "a", 1, longAgo, nil) },
			true,
		},
		"the membership was given up": {
			func(l *lease) { l.joined("a", 1, now); l.end() },
			false,
		},
	} {
		l := newLease()
		test.do(l)
		if lasts := l.remaining() > 0; lasts != test.want {
			t.Errorf("%s: the lease lasts: %t, want %t", name, lasts, test.want)
		}
	}
}

func TestWhichHeartbeatsEndAGeneration(t *testing.T) {
	l := newLease()
	l.joined("a", 1, time.Now())
	sent := heartbeat{"a", 1, time.Now()}

	for err, want := range map[error]bool{
		nil:                      false,
		errors.New("no route"):   false,
		kerr.RebalanceInProgress: true,
		kerr.UnknownMemberID:     true,
		kerr.IllegalGeneration:   true,
		kerr.FencedInstanceID:    true,
	} {
		if got := l.heartbeatAnswered(sent, err); got != want {
			t.Errorf("a heartbeat that was answered with %v ends the generation: %t, want %t", err, got, want)
		}
	}

	l.beginJoin()
	if l.heartbeatAnswered(sent, kerr.IllegalGeneration) {
		t.Error("a worker that already joins the next generation is told that the present one has ended")
	}
}
