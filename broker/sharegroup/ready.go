package sharegroup

import (
	"container/list"
	"slices"
	"sync"

	"github.com/penstockio/penstock/broker/topic"
)

// readyList has the partitions of a group that may have something to deliver, in the order in which they get their turn.
// It is safe for concurrent use.
type readyList struct {
	mu         sync.Mutex
	partitions []*partition
	grown      chan struct{} // nil while no fetch waits

	// The receivers that wait, by topic and lane. News wakes only the first of each list, which passes it on when it leaves.
	receivers map[topic.ID]map[string]*list.List
}

// add adds a partition, unless it is there already, and wakes the fetches that wait.
func (l *readyList) add(p *partition) {
	l.mu.Lock()
	defer l.mu.Unlock()

	l.addLocked(p)
	l.wakeLocked()
	for _, waiting := range l.receivers[p.id.Topic] {
		waiting.Front().Value.(*Receiver).changed.Set()
	}
}

// putBack is like add, for a partition about which nothing is new.
func (l *readyList) putBack(p *partition) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.addLocked(p)
}

func (l *readyList) addLocked(p *partition) {
	if !p.isReady {
		p.isReady = true
		l.partitions = append(l.partitions, p)
	}
}

// wake wakes the fetches that wait.
func (l *readyList) wake() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.wakeLocked()
}

func (l *readyList) wakeLocked() {
	if l.grown != nil {
		close(l.grown)
		l.grown = nil
	}
}

// watch returns how many partitions there are, and a channel that is closed by the next call of add or wake.
func (l *readyList) watch() (count int, grown <-chan struct{}) {
	l.mu.Lock()
	defer l.mu.Unlock()

	if l.grown == nil {
		l.grown = make(chan struct{})
	}
	return len(l.partitions), l.grown
}

// await is watch for a receiver, which is among those that wait from now on.
func (l *readyList) await(r *Receiver) (count int) {
	l.mu.Lock()
	defer l.mu.Unlock()

	select {
	case <-r.changed:
	default:
	}
	if id := r.request.Topic.ID; r.place == nil {
		if l.receivers[id] == nil {
			put(&l.receivers, id, map[string]*list.List{})
		}
		if l.receivers[id][r.lane] == nil {
			l.receivers[id][r.lane] = list.New()
		}
		r.place = l.receivers[id][r.lane].PushBack(r)
	}
	return len(l.partitions)
}

// leave takes a receiver from those that wait, and wakes the next one if there may be something for it.
func (l *readyList) leave(r *Receiver) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if r.place == nil {
		return
	}

	id := r.request.Topic.ID
	waiting := l.receivers[id][r.lane]
	waiting.Remove(r.place)
	r.place = nil
	if waiting.Len() == 0 {
		if delete(l.receivers[id], r.lane); len(l.receivers[id]) == 0 {
			remove(&l.receivers, id)
		}
	} else if len(l.partitions) > 0 {
		waiting.Front().Value.(*Receiver).changed.Set()
	}
}

// wakeReceiversOf wakes the receivers of one consumer.
func (l *readyList) wakeReceiversOf(consumer string) {
	l.mu.Lock()
	defer l.mu.Unlock()

	for _, lanes := range l.receivers {
		for _, waiting := range lanes {
			for e := waiting.Front(); e != nil; e = e.Next() {
				if r := e.Value.(*Receiver); r.request.ID == consumer {
					r.changed.Set()
				}
			}
		}
	}
}

// take removes the first partition and returns it. There must be one. Only the holder of the group's lock may call it.
func (l *readyList) take() *partition {
	l.mu.Lock()
	defer l.mu.Unlock()

	p := l.partitions[0]
	l.partitions[0], l.partitions = nil, l.partitions[1:]
	p.isReady = false
	return p
}

// removeGone removes the partitions that the group no longer has. Only the holder of the group's lock may call it.
func (l *readyList) removeGone() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.partitions = slices.DeleteFunc(l.partitions, func(p *partition) bool { return p.isGone })
}
