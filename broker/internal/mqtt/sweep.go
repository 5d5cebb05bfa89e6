package mqtt

import (
	"errors"
	"log/slog"
	"time"

	"github.com/penstockio/penstock/internal/wait"
)

// sweepRegularly removes what nobody needs any more, until the server drains. It takes a fiftieth of the time at most.
func (s *Server) sweepRegularly() {
	for pause := s.config.SweepInterval; wait.Sleep(s.draining, pause); {
		began := time.Now()
		s.plainBatches.forget()
		if err := errors.Join(s.removeExpiredRetained(now()), s.sweep()); err != nil && s.draining.Err() == nil {
			s.failureLog.Log(s.log, slog.LevelError, "old links or retained messages can't be removed", "error", err)
		}
		pause = max(s.config.SweepInterval, 50*time.Since(began))
	}
}

// sweep goes through all lists once. A subscription that is made meanwhile needs no link that exists now.
func (s *Server) sweep() error {
	s.mu.Lock()
	through, stored := s.number, s.store(nil)
	s.mu.Unlock()
	if !await(stored.done, s.draining.Done()) {
		return nil
	}

	for from := keyOf(keyLinks); s.journal.awaitRoom(s.draining.Done()) && s.draining.Err() == nil; {
		var id filterID
		exists := false
		err := s.State.scan(from, keyOf(keyLinks).end(), func(k key, _ []byte) error {
			id, exists = filterID(k.numberAt(0)), true
			return errStop
		})
		if err == nil && exists {
			err = s.sweepList(id, through)
		}
		if err != nil || !exists {
			return err
		}
		from = keyOf(keyLinks).number(uint64(id)).end()
	}
	return nil
}

// sweepList removes the chunks of a list that all its readers have passed, and the oldest others if it is too long.
func (s *Server) sweepList(id filterID, through int64) error {
	type storedChunk struct{ last, count int64 }
	var chunks []storedChunk
	var total int64
	err := s.State.scan(linksKey(id, 0), linksKey(id, through+1), func(k key, v []byte) error {
		r := valueReader{rest: v}
		chunks = append(chunks, storedChunk{int64(k.numberAt(8)), r.number()})
		total += chunks[len(chunks)-1].count
		return r.err
	})
	if err != nil || len(chunks) == 0 {
		return err
	}
	passed, err := s.passedByAll(id, through)
	if err != nil {
		return err
	}

	var c changes
	var dropped int64
	for _, chunk := range chunks {
		if total -= chunk.count; chunk.last > passed && total < s.config.MaxQueued {
			break
		}
		if c.delete(linksKey(id, chunk.last)); chunk.last > passed {
			dropped += chunk.count
		}
		if len(c) >= fullCommitBytes {
			s.journal.change(c)
			c = nil
		}
	}
	s.journal.change(c)

	if dropped > 0 {
		s.metrics.count(outcomeDropped, int(dropped))
		s.lossLog.Log(s.log, slog.LevelWarn, "a session is more than mqtt.session.max.messages behind, and will not get the oldest",
			"messages", dropped)
	}
	return nil
}

// passedByAll returns the number up to which no reader of a list needs it, not even after a crash.
func (s *Server) passedByAll(id filterID, through int64) (int64, error) {
	s.mu.Lock()
	for _, f := range s.filters.feeds[id] {
		through = min(through, f.position(s))
	}
	s.mu.Unlock()

	err := s.State.scanAll(keyOf(keySubscriber).number(uint64(id)), func(k key, text []byte) error {
		progressKey := sessionNumber(k.numberAt(8)).key(ofProgress)
		if isShared := len(k) > keyStart+16; isShared {
			progressKey = groupKey(string(text))
		}
		progress, err := s.State.get(progressKey)
		if progress != nil { // otherwise it has just ended
			r := valueReader{rest: progress}
			through, err = min(through, r.number()), r.err
		}
		return errors.Join(err, s.draining.Err())
	})
	return through, err
}
