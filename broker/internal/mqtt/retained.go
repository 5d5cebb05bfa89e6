package mqtt

import (
	"errors"
	"log/slog"
	"strings"

	"github.com/cespare/xxhash/v2"

	"github.com/penstockio/penstock/internal/mqttfilter"
)

// retainedSizes counts what the retained messages take. They are copies in the index, since they outlast the retention of their
// topics.
type retainedSizes struct {
	byName  map[uint64]int32 // by the hash of the name
	expires map[uint64]int64 // likewise, of those that do
	total   int64
}

// retainedOverhead is what a retained message counts for besides its bytes.
const retainedOverhead = 64

func retainedKey(name string) key { return keyOf(keyRetained).text(name) }

// hasRoom reports whether the retained message of a name may have a size.
func (r *retainedSizes) hasRoom(name string, size int, limit int64) bool {
	growth := int64(size+len(name)+retainedOverhead) - int64(r.byName[xxhash.Sum64String(name)])
	return growth <= 0 || r.total+growth <= limit
}

// set notes the size of the retained message of a name, 0 if there is none, and when it expires.
// It reports whether there was one.
func (r *retainedSizes) set(name string, size int, expires int64) bool {
	hash := xxhash.Sum64String(name)
	before := r.byName[hash]
	if delete(r.byName, hash); size > 0 {
		put(&r.byName, hash, int32(size+len(name)+retainedOverhead))
	}
	if delete(r.expires, hash); size > 0 && expires != 0 {
		put(&r.expires, hash, expires)
	}
	r.total += int64(r.byName[hash] - before)
	return before > 0
}

// retain makes a message the retained one of its name. One without a payload only removes the one before, and so does one for
// which there is no room.
func (s *Server) retain(m *message) {
	u, size := &s.unstored, len(m.properties)+len(m.payload)
	if len(m.payload) > 0 && (size > s.config.MaxPacketBytes || !s.retained.hasRoom(m.name, size, s.config.MaxRetainedBytes)) {
		s.metrics.count(outcomeNotRetained, 1)
		s.lossLog.Log(s.log, slog.LevelWarn, "a message is not retained: see mqtt.retained.max.bytes and mqtt.max.packet.bytes")
		size = 0
	} else if len(m.payload) == 0 {
		size = 0
	}

	before := len(u.retained)
	if hadOne := s.retained.set(m.name, size, m.expires); size > 0 {
		u.retained.set(retainedKey(m.name), value{}.numbers(m.number, m.expires, int64(m.qos)).bytes(m.properties).bytes(m.payload))
	} else if hadOne {
		u.retained.delete(retainedKey(m.name))
	}
	u.size += len(u.retained) - before
}

func (s *Server) decodeRetained(name string, stored []byte) (*message, error) {
	r := valueReader{rest: stored}
	m := &message{name: name, route: s.config.TopicMap.find(name), isRetained: true}
	m.number, m.expires, m.qos, m.properties, m.payload = r.number(), r.number(), byte(r.number()), r.bytes(), r.bytes()
	return m, r.err
}

func (s *Server) loadRetained() error {
	return s.State.scanAll(keyOf(keyRetained), func(k key, v []byte) error {
		m, err := s.decodeRetained(string(k[keyStart:]), v)
		s.retained.set(m.name, len(m.properties)+len(m.payload), m.expires)
		return err
	})
}

// removeExpiredRetained gives back the room of the retained messages that have expired at a time.
func (s *Server) removeExpiredRetained(at int64) error {
	s.mu.Lock()
	someExpire := len(s.retained.expires) > 0
	s.mu.Unlock()
	if !someExpire {
		return nil
	}

	return s.State.scanAll(keyOf(keyRetained), func(k key, _ []byte) error {
		s.mu.Lock()
		defer s.mu.Unlock()

		// The index may be behind, so only the memory knows when the present message of this name expires.
		if expires := s.retained.expires[xxhash.Sum64(k[keyStart:])]; expires != 0 && expires <= at {
			if s.retain(&message{name: string(k[keyStart:])}); s.unstored.size >= maxUnstoredBytes {
				s.store(nil)
			}
		}
		return s.draining.Err()
	})
}

// retainedJob is the retained messages that are still to be sent for a subscription.
type retainedJob struct {
	subscription *subscription
	through      int64  // later messages come through the feed
	from         string // the first name that is left
}

// storeJobs adds the change that stores the jobs of a persistent session, so that they go on after a reconnect.
func (se *session) storeJobs(c *changes) {
	var v value
	for _, job := range se.jobs {
		v = v.bytes([]byte(job.subscription.text)).numbers(job.through).bytes([]byte(job.from))
	}

	if len(v) > 0 {
		c.set(se.number.key(ofJobs), v)
	} else if se.hasStoredJobs {
		c.delete(se.number.key(ofJobs))
	}
	se.hasStoredJobs = len(v) > 0
}

// decodeJobs needs the subscriptions. It leaves out the jobs of those that have ended.
func (se *session) decodeJobs(v *valueReader) {
	for se.hasStoredJobs = len(v.rest) > 0; len(v.rest) > 0 && v.err == nil; {
		job := &retainedJob{subscription: se.all[string(v.bytes())], through: v.number(), from: string(v.bytes())}
		if job.subscription != nil {
			se.jobs = append(se.jobs, job)
		}
	}
}

// retainedPage is what readRetained has found.
type retainedPage struct {
	job      *retainedJob
	messages []*message
	next     string // the name at which the job goes on; empty: it is done
}

// readRetained returns the next messages of a job: up to a number of them, and about so many bytes.
func (s *Server) readRetained(job *retainedJob, from string, count, most int) (*retainedPage, error) {
	const maxSteps = 4096
	page, filter := &retainedPage{job: job}, job.subscription.filter
	start, end := retainedKey(filter), retainedKey(filter).byte(0)
	if i := strings.IndexAny(filter, "+#"); i >= 0 {
		start = retainedKey(strings.TrimSuffix(filter[:i], "/"))
		end = start.end()
	}
	it, err := s.State.db.Iter(start, end)
	if err != nil {
		return nil, err
	}

	ok := it.SeekGE(retainedKey(max(from, string(start[keyStart:]))))
	for steps, size := 0, 0; ok && err == nil; steps++ {
		name := string(it.Key()[keyStart:])
		if steps == maxSteps || len(page.messages) == count || size >= most {
			page.next = name
			break
		}

		if mqttfilter.Covers(filter, name) {
			var m *message
			if m, err = s.decodeRetained(name, it.Value()); m.number <= job.through && m.route >= 0 {
				page.messages, size = append(page.messages, m), size+m.size()
			}
		}
		ok = it.Next()
	}
	return page, errors.Join(err, it.Close())
}
