package sharegroup

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/penstockio/penstock/broker/internal/store"
	"github.com/penstockio/penstock/broker/topic"
)

// The epochs with which a request opens or closes a session. Those of all other requests count up from 1.
const (
	OpeningEpoch = 0
	ClosingEpoch = -1
)

// Session is a member's share session: the partitions from which it fetches. When it ends, the member loses its locks.
// The group's lock guards it.
type Session struct {
	group      *group
	member     string
	lane       string
	epoch      int32 // that the next request must have
	partitions map[PartitionID]struct{}
	unopened   map[PartitionID]struct{} // those of them that the group does not have
}

func (s *Session) has(id PartitionID) bool {
	_, ok := s.partitions[id]
	return ok
}

func (s *Session) isOpen() bool { return s.group.sessions[s.member] == s }

// Request is a ShareFetch or a ShareAcknowledge.
type Request struct {
	Group, Member string
	User          string // empty for a super user; see memory.go
	Epoch         int32  // of the session
	IsFetch       bool
	IsRenewal     bool

	Partitions []PartitionRequest // a fetch adds them to its session
	Forgotten  []PartitionID

	// CheckTopic returns an error if the client may not read a topic.
	CheckTopic func(*topic.Topic) error

	// CheckLaneOf returns an error if the client may not use the lanes of a group. It may be nil.
	CheckLaneOf func(group string) error
}

// PartitionRequest is a partition that a request names.
type PartitionRequest struct {
	ID               PartitionID
	Acknowledgements []Acknowledgement
}

// PartitionResult is what a request gets for a partition.
type PartitionResult struct {
	ID             PartitionID
	AcknowledgeErr error

	FetchErr error
	Batches  []byte // whole batches, which may have more records than were acquired
	Acquired []Range

	acknowledged, fetched *store.PendingAppend // what must be durable before each part is answered
}

// Call is a request that is being served. Its methods must be called by one goroutine, and Finish last.
type Call struct {
	Session      *Session
	LockDuration time.Duration

	request *Request
	results []*PartitionResult
	byID    map[PartitionID]*PartitionResult
	mayWait bool

	failedFetches int // of single partitions
}

// Begin checks a request, updates its session, and applies its acknowledgements.
func (c *Coordinator) Begin(r *Request) (*Call, error) {
	if err := r.check(); err != nil {
		return nil, err
	}
	id, lane, err := c.groupOfRequest(r)
	if lane != "" && r.CheckLaneOf != nil {
		err = r.CheckLaneOf(id)
	}
	if err != nil {
		return nil, err
	}
	g, err := c.lockExistingGroup(id)
	if err != nil && r.Epoch != OpeningEpoch {
		return nil, r.noSessionError()
	} else if err != nil {
		return nil, err
	}
	defer g.unlock()

	g.claim(r.User)
	if err := g.serveConsumers(false); err != nil {
		return nil, err
	}
	s, err := g.continueSession(r)
	if err != nil {
		return nil, err
	}
	s.lane = lane

	call := &Call{Session: s, LockDuration: g.settings.lockDuration, request: r, mayWait: true}
	for _, p := range r.Partitions {
		result := call.result(p.ID)
		if len(p.Acknowledgements) > 0 {
			result.AcknowledgeErr = call.acknowledge(p, result)
			call.mayWait = false // the member waits for the result
		}
	}

	if r.Epoch == ClosingEpoch {
		s.close()
	} else if r.IsFetch {
		call.updatePartitions()
	}
	return call, nil
}

// groupOfRequest returns the group and the lane of a request. Those of a new session follow from its topics.
func (c *Coordinator) groupOfRequest(r *Request) (group, lane string, err error) {
	var topics []string
	if r.Epoch == OpeningEpoch && strings.Contains(r.Group, LaneMark) {
		for _, p := range r.Partitions {
			if t := c.topics.GetByID(p.ID.Topic); t != nil && !slices.Contains(topics, t.Name) && r.CheckTopic(t) == nil {
				topics = append(topics, t.Name)
			}
		}
	}
	return c.GroupOf(r.Group, r.Member, topics)
}

// maxMemberIDLength is the length of a UUID.
const maxMemberIDLength = 36

func checkIDs(group, member string) error {
	if group == "" || member == "" || len(member) > maxMemberIDLength {
		return fmt.Errorf("a request needs a group, and a member id of 1 to %d bytes: %w",
			maxMemberIDLength, kerr.InvalidRequest)
	}
	return nil
}

func (r *Request) check() error {
	if err := checkIDs(r.Group, r.Member); err != nil {
		return err
	}
	if r.Epoch == OpeningEpoch && !r.IsFetch {
		return fmt.Errorf("only a fetch can open a session: %w", kerr.InvalidShareSessionEpoch)
	}

	acknowledged := map[PartitionID]bool{}
	for _, p := range r.Partitions {
		switch {
		case len(p.Acknowledgements) == 0:
			continue
		case r.Epoch == OpeningEpoch:
			return fmt.Errorf("a fetch that opens a session can't acknowledge: %w", kerr.InvalidRequest)
		case acknowledged[p.ID]:
			return fmt.Errorf("partition %d has two lists of acknowledgements: %w", p.ID.Partition, kerr.InvalidRequest)
		}
		acknowledged[p.ID] = true
	}
	return nil
}

func (r *Request) noSessionError() error {
	return fmt.Errorf("member %q has no session in group %.250q: %w", r.Member, r.Group, kerr.ShareSessionNotFound)
}

// continueSession returns the session of a request. A session that is opened again keeps its locks.
func (g *group) continueSession(r *Request) (*Session, error) {
	s := g.sessions[r.Member]
	switch {
	case r.Epoch == OpeningEpoch:
		if s != nil {
			s.remove()
		} else if err := g.checkMemory(sessionCost); err != nil {
			return nil, err
		}
		s = &Session{group: g, member: r.Member}
		put(&g.sessions, r.Member, s)
		g.countMemory(sessionCost)

	case s == nil:
		return nil, r.noSessionError()
	case r.Epoch != s.epoch && r.Epoch != ClosingEpoch:
		return nil, fmt.Errorf("the session expects epoch %d, not %d: %w", s.epoch, r.Epoch, kerr.InvalidShareSessionEpoch)
	}

	s.epoch = s.epoch%math.MaxInt32 + 1 // the highest one is followed by 1
	return s, nil
}

// remove takes the session out of its group.
func (s *Session) remove() {
	g := s.group
	remove(&g.sessions, s.member)
	g.countMemory(-sessionCost - int64(len(s.partitions))*sessionPartitionCost)
	s.partitions, s.unopened = nil, nil
	g.ready.wake()
}

// close ends the session and releases its locks. Those that can't be released now expire.
func (s *Session) close() {
	s.remove()
	for p := range s.group.locked {
		err := p.takeBack(MemberLeft, func(r run) bool { return r.holder == s.member })
		s.group.logFailure("releasing the locks of a session", err)
	}
}

// Close ends the session, because its client is gone. It does nothing if the session has ended already.
func (s *Session) Close() {
	if g := s.group; g.lockUnlessGone() {
		defer g.unlock()
		if !s.isOpen() {
			return
		}
		s.close()

		// The messages of a lane wait for its members, so one that may be dead gets only two more heartbeats.
		if m := g.members[s.member]; m != nil && m.Lane != "" {
			m.expiresAt = min(m.expiresAt, g.coordinator.uptime()+2*g.settings.heartbeatInterval)
			g.watchMember(m)
		}
	}
}

// HasEnded reports whether the session was closed or replaced.
func (s *Session) HasEnded() bool {
	s.group.mu.Lock()
	defer s.group.mu.Unlock()
	return !s.isOpen()
}

func (c *Call) result(id PartitionID) *PartitionResult {
	result := c.byID[id]
	if result == nil {
		result = &PartitionResult{ID: id}
		c.results = append(c.results, result)
		put(&c.byID, id, result)
	}
	return result
}

// findTopic returns the topic of a partition, or an error if there is no such partition or the client may not read it.
// It also finds partitions that are closed for reading, since members may still hold messages of them.
func (c *Call) findTopic(id PartitionID) (*topic.Topic, error) {
	t := c.Session.group.coordinator.topics.GetByID(id.Topic)
	if t == nil {
		return nil, fmt.Errorf("topic %s: %w", id.Topic, kerr.UnknownTopicID)
	}
	if err := c.request.CheckTopic(t); err != nil {
		return nil, err
	}
	if _, exists := t.QueueEvenIfClosed(id.Partition); !exists {
		return nil, fmt.Errorf("topic %q has no partition %d: %w", t.Name, id.Partition, kerr.UnknownTopicOrPartition)
	}
	return t, nil
}

func (c *Call) acknowledge(r PartitionRequest, result *PartitionResult) error {
	if err := checkAcknowledgements(r.Acknowledgements, c.request.IsRenewal); err != nil {
		return err
	}
	if _, err := c.findTopic(r.ID); err != nil {
		return err
	}
	p := c.Session.group.partitions[r.ID]
	if p == nil {
		return fmt.Errorf("the group has not read partition %d: %w", r.ID.Partition, kerr.UnknownTopicOrPartition)
	}

	if err := p.acknowledge(c.Session.member, r.Acknowledgements); err != nil {
		return err
	}
	result.acknowledged = unfinished(&p.lastWrite)
	return nil
}

// updatePartitions adds the partitions of a fetch to its session, and removes those that it forgets.
func (c *Call) updatePartitions() {
	s, g := c.Session, c.Session.group
	for _, p := range c.request.Partitions {
		if s.has(p.ID) {
			continue
		}
		if err := g.takeMemory(sessionPartitionCost); err != nil {
			c.result(p.ID).FetchErr = err
			s.epoch = OpeningEpoch // the client thinks that the partition was added, so it has to begin again
			continue
		}
		put(&s.partitions, p.ID, struct{}{})
		put(&s.unopened, p.ID, struct{}{})
	}

	for _, id := range c.request.Forgotten {
		if s.has(id) {
			remove(&s.partitions, id)
			remove(&s.unopened, id)
			g.countMemory(-sessionPartitionCost)
		}
	}
	c.openPartitions()
}

// maxRepeatedErrors limits the errors of a response that are about partitions which its request does not name.
const maxRepeatedErrors = 100

// openPartitions makes the group read the partitions of the session that it does not read yet.
func (c *Call) openPartitions() {
	s, g := c.Session, c.Session.group
	repeatedErrors := 0
	endsAt := g.coordinator.uptime() + maxWalkTime
	for id := range s.unopened {
		if g.settings.startsAgo > 0 && g.coordinator.uptime() > endsAt { // looking for a time may decompress a batch
			c.mayWait = false
			return // the next fetch goes on
		}
		_, isNamed := c.byID[id]
		if !isNamed && repeatedErrors == maxRepeatedErrors {
			continue
		}

		var p *partition
		t, err := c.findTopic(id)
		if err == nil {
			p, err = g.openPartitionOf(Subscription{Topic: t}, id.Partition)
		}
		c.result(id).FetchErr = err
		switch {
		case err == nil:
			c.result(id).fetched = unfinished(&p.lastWrite)
			remove(&s.unopened, id)
			g.ready.putBack(p)
		case isNamed:
			c.mayWait = false
		default:
			repeatedErrors++
		}
	}
}

// Progress is what a call of Acquire has achieved.
type Progress struct {
	Bytes      int  // of the batches that were acquired
	IsHeldBack bool // a batch is larger than Limits.MaxFirstBatch

	// Changed is closed when it is worth to call Acquire again. It is nil if the request should be answered now.
	Changed <-chan struct{}

	// Delaying is the last append that has changed references, or nil. The store does not slow such appends, so a caller
	// that has got no message must wait for it before it calls Acquire again.
	Delaying *store.PendingAppend
}

// Acquire acquires the messages that there are now for a fetch.
func (c *Call) Acquire(limits Limits) Progress {
	s, g := c.Session, c.Session.group
	if !g.lockUnlessGone() {
		return Progress{}
	}
	defer g.unlock()
	if !s.isOpen() || limits.Messages <= 0 {
		return Progress{}
	}

	var progress Progress
	allowed := &allowance{Limits: limits}
	count, changed := g.ready.watch()
	for ; count > 0 && !allowed.isSpent() && c.failedFetches < maxRepeatedErrors; count-- {
		if p := g.ready.take(); s.has(p.id) && !p.isHidden() {
			earlier := p.referenceWrite
			progress.Bytes += c.acquireFrom(p, allowed)
			if p.referenceWrite != earlier && p.referenceWrite != nil {
				progress.Delaying = p.referenceWrite
			}
		} else {
			g.ready.putBack(p)
		}
	}

	progress.IsHeldBack = allowed.isHeldBack
	if allowed.isSpent() && !allowed.isHeldBack {
		g.ready.wake() // more is left, for others or for the next call
	}
	if c.mayWait && !allowed.hasAcquired && c.failedFetches < maxRepeatedErrors {
		progress.Changed = changed
	}
	return progress
}

// acquireFrom acquires the messages of one partition, and returns the size of their batches.
func (c *Call) acquireFrom(p *partition, allowed *allowance) int {
	s, before := c.Session, *allowed
	var a *acquisition
	t, err := c.findTopic(p.id)
	switch {
	case err != nil:
	case s.lane != "" && t.Config.LaneHeader == "":
		err = fmt.Errorf("topic %q has no %s, so it has no lanes: %w", t.Name, topic.LaneHeader, kerr.InvalidRequest)
	default:
		scheme := labelScheme{laneHeader: t.Config.LaneHeader}
		a, err = p.acquire(&taker{member: s.member, lane: laneIDOf(s.lane), scheme: scheme}, allowed)
	}

	if err != nil {
		*allowed = before
		p.group.ready.putBack(p)
		c.result(p.id).FetchErr = err
		c.failedFetches++
		return 0
	}
	if len(a.acquired) > 0 {
		result := c.result(p.id)
		result.Batches, result.Acquired, result.FetchErr = a.batches, a.acquired, nil
		result.fetched = unfinished(&p.lastWrite)
	}
	return len(a.batches)
}

// Finish waits until the request may be answered (invariants 2 and 3). It returns the results of the partitions that the
// request has named, in their order, and then of others that have messages or an error.
func (c *Call) Finish() []*PartitionResult {
	for _, r := range c.results {
		if r.acknowledged != nil {
			r.AcknowledgeErr = r.acknowledged.Wait()
		}
		if r.fetched != nil {
			if err := r.fetched.Wait(); err != nil {
				r.FetchErr, r.Batches, r.Acquired = err, nil, nil
			}
		}
	}
	return c.results
}
