package mqtt

import (
	"log/slog"
	"math"
	"time"

	"github.com/penstockio/penstock/broker/internal/mqtt/packet"
	"github.com/penstockio/penstock/internal/wait"
)

const (
	expiryInterval = 200 * time.Millisecond
	expiredAtOnce  = 256
)

func now() int64 { return time.Now().UnixMilli() }

// watchExpiry publishes wills and ends sessions when their time has come, until the server drains.
func (s *Server) watchExpiry() {
	for wait.Sleep(s.draining, expiryInterval) {
		for hasMore := true; hasMore && s.draining.Err() == nil && s.journal.problem() == nil; {
			var err error
			if hasMore, err = s.expireSome(); err != nil {
				s.failureLog.Log(s.log, slog.LevelError, "sessions can't be ended", "error", err)
			}
		}
	}
}

// expireSome deals with some of the sessions that are due, and reports whether there may be more.
func (s *Server) expireSome() (hasMore bool, err error) {
	at := now()
	s.mu.Lock()
	from := s.firstDue
	if from > at {
		s.mu.Unlock()
		return false, nil
	}
	s.firstDue = math.MaxInt64 // whoever stores a time from now on lowers it, and the scan finds the others
	stored := s.journal.change(nil)
	s.mu.Unlock()
	await(stored.done, s.draining.Done())

	var claimed []sessionID
	next := int64(math.MaxInt64)
	err = s.State.scan(dueKey(from, ""), keyOf(keyDue).end(), func(k key, _ []byte) error {
		due, id := int64(k.numberAt(0)), sessionID(k[keyStart+8:])
		if due > at || len(claimed) == expiredAtOnce {
			next = min(next, due)
			return errStop
		}
		if s.tryClaim(id) {
			claimed = append(claimed, id)
		} else {
			next = min(next, due)
		}
		return nil
	})

	var last *commit
	for i := 0; i < len(claimed) && err == nil; i++ {
		last, err = s.expire(claimed[i], at)
	}
	if err != nil {
		next, last = from, s.journal.change(nil)
	}
	s.release(last, claimed...)

	s.mu.Lock()
	defer s.mu.Unlock()
	s.firstDue = min(s.firstDue, next)
	return err == nil && len(claimed) == expiredAtOnce, err
}

func (s *Server) tryClaim(id sessionID) bool {
	s.mu.Lock()
	defer s.mu.Unlock()

	isFree := s.claims[id] == nil
	if isFree {
		s.claims[id] = &claim{ended: make(latch)}
	}
	return isFree
}

// expire does what is due at a time for a session that the caller has claimed. With math.MaxInt64 it ends the session.
func (s *Server) expire(id sessionID, at int64) (*commit, error) {
	record, err := s.State.loadRecord(id)
	if record == nil || err != nil || record.leftAt == 0 && at != math.MaxInt64 { // a shutdown has just cut it off
		return s.journal.change(nil), err
	}
	se, err := s.State.loadSession(id, record)
	if err != nil {
		return nil, err
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	return s.store(s.advance(se, record, *record, at)), nil
}

// advance returns the changes that replace the record of a session without a connection by another, after doing what that makes
// due at a time. The caller holds the server's lock.
func (s *Server) advance(se *session, old *sessionRecord, r sessionRecord, at int64) (c changes) {
	if r.will != nil && r.due() <= at {
		s.publishWill(r.will)
		r.will = nil
	}
	if r.due() <= at {
		s.unstoreSession(se, &c)
		s.replaceRecord(se.id, old, nil, &c)
	} else {
		s.replaceRecord(se.id, old, &r, &c)
	}
	return c
}

// publishWill publishes a will. Its client was allowed to when it was last connected.
// The caller holds the server's lock until it has stored that the session no longer has the will.
func (s *Server) publishWill(will *packet.Publish) {
	p, refusal := s.newPublication(will, s.config.TopicMap.find(will.Topic), nil, 0)
	if refusal == nil {
		p.isWill = true
		if _, _, err := s.journal.publish(&p); err != nil {
			refusal = refusalOf(err)
		}
	}
	if refusal != nil {
		s.metrics.count(outcomeRefused, 1)
		s.lossLog.Log(s.log, slog.LevelWarn, "a will was not published", "error", refusal)
	}
}

// loadSessions counts the sessions, and makes those whose clients were connected before the start sessions without a connection.
func (s *Server) loadSessions() error {
	err := s.State.scanAll(keyOf(keyClient), func(key, []byte) error {
		s.storedSessions++
		return nil
	})
	if err != nil {
		return err
	}

	at := now()
	s.firstDue = 1
	return s.State.scanAll(dueKey(0, ""), func(k key, _ []byte) error {
		id := sessionID(k[keyStart+8:])
		old, err := s.State.loadRecord(id)
		var c changes
		if old == nil || old.leftAt != 0 { // a repair of the log has taken out a record
			c.delete(k)
		} else {
			changed := *old
			changed.leftAt, changed.notBefore = at, at+s.config.RestartGrace.Milliseconds()
			s.replaceRecord(id, old, &changed, &c)
		}
		s.journal.change(c)
		return err
	})
}

// loadSubscriptions adds the filters and the groups of all stored subscriptions.
func (s *Server) loadSubscriptions() error {
	var ignored changes
	err := s.State.scanAll(keyOf(keySubscriber), func(_ key, text []byte) error {
		sub, _ := newSubscription(string(text))
		s.countStored(sub, 1, &ignored)
		return nil
	})
	if err != nil {
		return err
	}

	return s.State.scanAll(keyOf(keyGroup), func(k key, stored []byte) error {
		if g := s.groups[string(k[keyStart:])]; g != nil {
			return g.loadProgress(stored)
		}
		return nil
	})
}
