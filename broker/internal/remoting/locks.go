package remoting

import (
	"sync"
	"time"

	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/internal/access"
)

const (
	// lockLifetime is RocketMQ's. An orderly consumer renews its locks every 20 seconds, and trusts them for 30. So a
	// lock outlasts its connection: the consumer may still be working on the queue.
	lockLifetime = time.Minute

	lockCost = 256 + maxClientIDBytes // its memory
)

// queueLocks holds the locks of orderly consumers. A lock keeps the other members of a group away from a queue.
type queueLocks struct {
	mu      sync.Mutex
	byGroup map[string]locksOfGroup
}

type locksOfGroup map[queue.ID]queueLock

type queueLock struct {
	holder    lockHolder
	expiresAt time.Time
	owner     string // for whom its memory counts
}

// lockHolder includes the user, so that nobody can take a lock by naming the client id of another user.
type lockHolder struct{ user, clientID string }

// lockRequest is a request to lock or to unlock queues.
type lockRequest struct {
	group  string
	holder lockHolder
	queues map[queue.ID]messageQueue // those that exist, and that the sender may read
}

func (r *request) decodeLockRequest() (l lockRequest, err error) {
	var body struct {
		Group    string         `json:"consumerGroup"`
		ClientID string         `json:"clientId"`
		Queues   []messageQueue `json:"mqSet"`
	}
	if err := r.decodeBody(&body); err != nil {
		return l, err
	}
	if l.group, err = r.group(body.Group, access.Read); err != nil {
		return l, err
	}

	l.holder, l.queues = lockHolder{r.user.User, body.ClientID}, map[queue.ID]messageQueue{}
	for _, named := range body.Queues {
		t, err := r.topic(named.Topic, access.Read)
		if err != nil {
			continue
		}
		if p, err := partitionOf(t, named.QueueID); err == nil {
			l.queues[p.queue] = named
		}
	}
	return l, checkClientID(body.ClientID)
}

// lockQueues locks the requested queues for the sender, or renews its locks, and responds with the queues that it now
// holds. It skips the queues that another consumer has locked.
func (s *Server) lockQueues(r *request) error {
	l, err := r.decodeLockRequest()
	if err != nil {
		return err
	}

	locked := []messageQueue{}
	for q, named := range l.queues {
		if s.lock(l.group, q, queueLock{l.holder, time.Now().Add(lockLifetime), r.user.owner()}) {
			locked = append(locked, named)
		}
	}
	return r.succeedWithJSON(object{"lockOKMQSet": locked})
}

func (s *Server) lock(group string, q queue.ID, wanted queueLock) bool {
	s.locks.mu.Lock()
	defer s.locks.mu.Unlock()

	if old, exists := s.locks.byGroup[group][q]; exists {
		if old.holder != wanted.holder && time.Now().Before(old.expiresAt) {
			return false
		}
		s.removeLock(group, q)
	}
	if !s.stateBytes.take(wanted.owner, lockCost) {
		s.metrics.Refuse(refusedMembers)
		return false
	}

	if s.locks.byGroup[group] == nil {
		s.locks.byGroup[group] = locksOfGroup{}
	}
	s.locks.byGroup[group][q] = wanted
	return true
}

// unlockQueues releases the sender's locks on the requested queues. The locks of other consumers stay.
func (s *Server) unlockQueues(r *request) error {
	l, err := r.decodeLockRequest()
	if err != nil {
		return err
	}

	s.locks.mu.Lock()
	defer s.locks.mu.Unlock()
	for q := range l.queues {
		if lock, exists := s.locks.byGroup[l.group][q]; exists && lock.holder == l.holder {
			s.removeLock(l.group, q)
		}
	}
	return r.succeed(nil)
}

func (s *Server) expireLocks(now time.Time) {
	s.locks.mu.Lock()
	defer s.locks.mu.Unlock()

	for group, locks := range s.locks.byGroup {
		for q, lock := range locks {
			if now.After(lock.expiresAt) {
				s.removeLock(group, q)
			}
		}
	}
}

// removeLock removes a lock that exists. The caller holds s.locks.mu.
func (s *Server) removeLock(group string, q queue.ID) {
	locks := s.locks.byGroup[group]
	s.stateBytes.giveBack(locks[q].owner, lockCost)
	if delete(locks, q); len(locks) == 0 {
		delete(s.locks.byGroup, group)
	}
}

// hasAny reports whether a group has locks, and so consumes in order.
func (ls *queueLocks) hasAny(group string) bool {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	return len(ls.byGroup[group]) > 0
}
