package mqtt

import (
	"errors"
	"log/slog"
	"math"
	"strings"

	"github.com/cespare/xxhash/v2"

	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/internal/brokerinfo/mqttfilter"
)

// retainedSizes counts what the retained messages take. They are copies in the index, since they outlast the retention of their
// topics.
type retainedSizes struct {
	byName  map[uint64]int32 // by the hash of the name
	expires map[uint64]int64 // likewise, of those that do
	total   int64

	reservations map[uint64]reservation // by the hash of the name
	reserved     int64                  // what they take beyond total
	undispatched map[queue.ID][]storedReservations
}

// reservation is the room for the retained publishes of a name that were accepted, and are not dispatched yet. They are
// acknowledged before the dispatcher retains them, so nothing else may take it meanwhile.
type reservation struct {
	size  int32 // what the largest one counts for
	count int32
}

// storedReservations are those of the messages that one commit has appended to a partition.
type storedReservations struct {
	names []uint64 // a hash for each message
	end   int64    // the offset after the last message
}

// retainedOverhead is what a retained message counts for besides its bytes.
const retainedOverhead = 64

func retainedKey(name string) key { return keyOf(keyRetained).text(name) }

// hasRoom reports whether the retained message of a name may have a size.
func (r *retainedSizes) hasRoom(name string, size int, limit int64) bool {
	hash := xxhash.Sum64String(name)
	growth := int64(size+len(name)+retainedOverhead) - int64(max(r.byName[hash], r.reservations[hash].size))
	return growth <= 0 || r.total+r.reserved+growth <= limit
}

// reservedFor returns what the reservation of a name takes beyond its retained message.
func (r *retainedSizes) reservedFor(hash uint64) int64 {
	return int64(max(r.reservations[hash].size-r.byName[hash], 0))
}

// reserve keeps room for a message of a name, and returns the hash that has to be released.
func (r *retainedSizes) reserve(name string, size int) uint64 {
	hash := xxhash.Sum64String(name)
	before, reservedBefore := r.reservations[hash], r.reservedFor(hash)
	put(&r.reservations, hash, reservation{max(before.size, int32(size+len(name)+retainedOverhead)), before.count + 1})
	r.reserved += r.reservedFor(hash) - reservedBefore
	return hash
}

// release ends the reservation of one message for each hash.
func (r *retainedSizes) release(hashes []uint64) {
	for _, hash := range hashes {
		if left := r.reservations[hash]; left.count > 1 {
			r.reservations[hash] = reservation{left.size, left.count - 1}
		} else {
			r.reserved -= r.reservedFor(hash)
			delete(r.reservations, hash)
		}
	}
}

// releaseBefore ends the reservations of a partition's messages before an offset.
func (r *retainedSizes) releaseBefore(q queue.ID, offset int64) {
	for len(r.undispatched[q]) > 0 && r.undispatched[q][0].end <= offset {
		r.release(r.undispatched[q][0].names)
		if r.undispatched[q] = r.undispatched[q][1:]; len(r.undispatched[q]) == 0 {
			delete(r.undispatched, q)
		}
	}
}

// settleReservations ends the reservations of the messages that a commit could not store, and leaves the others to the
// dispatcher, unless that was faster.
func (s *Server) settleReservations(parts map[queue.ID]*part) {
	for q, p := range parts {
		if len(p.reserved) == 0 {
			continue
		}

		src, r := s.sources.all()[q], &s.retained
		s.mu.Lock()
		if p.err != nil || src != nil && src.position >= p.end {
			r.release(p.reserved)
		} else {
			put(&r.undispatched, q, append(r.undispatched[q], storedReservations{p.reserved, p.end}))
		}
		s.mu.Unlock()
	}
}

// releaseStaleReservations ends the reservations that no dispatch will end, as those in a topic that was deleted.
func (s *Server) releaseStaleReservations() {
	sources := s.sources.all()
	s.mu.Lock()
	defer s.mu.Unlock()

	for q := range s.retained.undispatched {
		position := int64(math.MaxInt64)
		if src := sources[q]; src != nil {
			position = src.position
		}
		s.retained.releaseBefore(q, position)
	}
}

// set notes the size of the retained message of a name, 0 if there is none, and when it expires.
// It reports whether there was one.
func (r *retainedSizes) set(name string, size int, expires int64) bool {
	hash := xxhash.Sum64String(name)
	before, reservedBefore := r.byName[hash], r.reservedFor(hash)
	if delete(r.byName, hash); size > 0 {
		put(&r.byName, hash, int32(size+len(name)+retainedOverhead))
	}
	if delete(r.expires, hash); size > 0 && expires != 0 {
		put(&r.expires, hash, expires)
	}
	r.total += int64(r.byName[hash] - before)
	r.reserved += r.reservedFor(hash) - reservedBefore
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
