package audit

import (
	"cmp"
	"encoding/json"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/penstockio/penstock/internal/limits/shorten"
)

// Kind is a kind of event.
type Kind string

// The kinds of events.
const (
	Login   Kind = "authn"   // a login has failed
	Check   Kind = "authz"   // an operation was denied, or allowed if Config.RecordsAllows
	Change  Kind = "admin"   // something is about to be changed, or that has failed
	Session Kind = "session" // the server has ended a session
	Secret  Kind = "secret"  // a reference to a secret was resolved
	Dropped Kind = "dropped" // there were more different events than could be counted
)

// Event is a line of the log. It must not have a secret.
type Event struct {
	Time      time.Time `json:"t"`
	Number    uint64    `json:"n"`
	Kind      Kind      `json:"ev"`
	Interface string    `json:"door,omitempty"`
	Listener  string    `json:"lis,omitempty"`
	Source    string    `json:"src,omitempty"`
	Who       string    `json:"who,omitempty"`
	Owner     string    `json:"for,omitempty"` // of the connector in Who
	Mechanism string    `json:"mech,omitempty"`
	Request   string    `json:"req,omitempty"`
	Operation string    `json:"op,omitempty"`
	Resource  string    `json:"res,omitempty"`
	OK        bool      `json:"ok"`
	Count     int       `json:"count,omitempty"` // of equal events since the last line about them
	Rule      string    `json:"rule,omitempty"`
	Why       string    `json:"why,omitempty"`
	Before    any       `json:"before,omitempty"`
	After     any       `json:"after,omitempty"`
	Previous  string    `json:"prev"` // the SHA-256 of the line before, without its line feed
}

// Config is the configuration of a log.
type Config struct {
	Dir           string // is created with the first line
	RecordsAllows bool   // operations that are allowed are noted too

	fileBytes int64 // for tests; 0: maxFileBytes
}

// How notes become lines.
const (
	noteInterval = 100 * time.Millisecond
	linesAtOnce  = 10               // so there are 100 lines a second at most
	countingTime = 10 * time.Second // between two lines about equal events
	maxNotes     = 10_000           // different events that are counted

	// maxNotesPerSource keeps one client from pushing out the events of all others. It holds for each class, so that a
	// client can't hide what it does behind many denials.
	maxNotesPerSource = 500

	// These keep one client from pushing older lines out of the files. Its events are counted while its share is used up.
	shareBytes          = 1 << 20
	shareBytesPerSecond = 512
)

// Log is an audit log. It is safe for concurrent use. A nil Log writes nothing.
type Log struct {
	cfg Config
	log *slog.Logger

	writing sync.Mutex
	files   files
	problem error // of the last write

	mu        sync.Mutex
	notes     map[noteKey]*note
	queue     []*note                  // the same notes, the oldest first
	byClass   map[noteClass]int        // how many notes there are
	shares    map[string]*rate.Limiter // by source
	dropped   int
	droppedAt time.Time   // when a line last said so
	timer     *time.Timer // nil while there are no notes
	isClosed  bool
}

// noteKey has what equal events have in common. One line stands for all of them, so that is everything it says about them.
type noteKey struct {
	kind                         Kind
	through, listener, address   string // through is the interface
	who, owner, mechanism        string
	request, operation, resource string
	why                          string
	ok                           bool
}

func keyOf(e Event) noteKey {
	return noteKey{
		kind:      e.Kind,
		through:   e.Interface,
		listener:  e.Listener,
		address:   e.Source,
		who:       e.Who,
		owner:     e.Owner,
		mechanism: e.Mechanism,
		request:   e.Request,
		operation: e.Operation,
		resource:  e.Resource,
		why:       e.Why,
		ok:        e.OK,
	}
}

// source returns whose limits the events count for: the client's address, or else the owner of a connector.
func (k noteKey) source() string { return cmp.Or(k.address, k.owner) }

type noteClass struct {
	source string
	kind   Kind
	ok     bool
}

func (k noteKey) class() noteClass { return noteClass{k.source(), k.kind, k.ok} }

type note struct {
	key       noteKey
	event     Event
	complete  func(*Event)
	count     int
	size      int // of its line, roughly
	writtenAt time.Time
}

// New returns a log. It opens no file until there is something to write.
func New(cfg Config, log *slog.Logger) *Log {
	return &Log{
		cfg:     cfg,
		log:     log,
		files:   newFiles(cfg),
		notes:   map[noteKey]*note{},
		byClass: map[noteClass]int{},
		shares:  map[string]*rate.Limiter{},
	}
}

// RecordsAllows reports whether operations that are allowed are to be noted too.
func (l *Log) RecordsAllows() bool { return l != nil && l.cfg.RecordsAllows }

// Write writes events, and returns when they are on disk.
func (l *Log) Write(events ...Event) error {
	if l == nil {
		return nil
	}
	l.writing.Lock()
	defer l.writing.Unlock()

	l.problem = l.files.append(events)
	if l.problem != nil {
		l.problem = fmt.Errorf("writing the audit log in %s (audit.dir): %w", l.cfg.Dir, l.problem)
	}
	return l.problem
}

// Problem returns the error of the last write.
func (l *Log) Problem() error {
	if l == nil {
		return nil
	}
	l.writing.Lock()
	defer l.writing.Unlock()
	return l.problem
}

// Note has an event written soon, or counts it if an equal one was written a moment ago. If complete is not nil, it is
// called with the event before a line is written.
func (l *Log) Note(event Event, complete func(*Event)) {
	if l == nil {
		return
	}
	const maxTextBytes = 400 // a client may have chosen these texts
	event.Resource, event.Why = shorten.End(event.Resource, maxTextBytes), shorten.End(event.Why, maxTextBytes)
	event.Who = shorten.End(event.Who, maxTextBytes)
	key := keyOf(event)

	l.mu.Lock()
	defer l.mu.Unlock()
	switch n := l.notes[key]; {
	case l.isClosed:
		return
	case n != nil:
		n.count++
	case len(l.notes) >= maxNotes || l.byClass[key.class()] >= maxNotesPerSource:
		l.dropped++
	default:
		event.Time = time.Now()
		n = &note{key: key, event: event, complete: complete, count: 1, size: sizeOf(event)}
		l.notes[key], l.queue = n, append(l.queue, n)
		l.byClass[key.class()]++
	}

	if l.timer == nil {
		l.timer = time.AfterFunc(noteInterval, l.writeDueNotes)
	}
}

// sizeOf returns about how long the line for an event is.
func sizeOf(event Event) int {
	const addedLater = 200         // its number, its reason, and the hash of the line before
	line, _ := json.Marshal(event) // a note has only texts and numbers
	return len(line) + addedLater
}

// takeShare reports whether the source of a note may have another line now, and counts that.
func (l *Log) takeShare(n *note, now time.Time) bool {
	isWanted := l.cfg.RecordsAllows && n.key.kind == Check && n.key.ok
	if isWanted || l.isClosed {
		return true
	}

	source := n.key.source()
	if l.shares[source] == nil {
		if len(l.shares) >= 2*maxNotes {
			clear(l.shares)
		}
		l.shares[source] = rate.NewLimiter(shareBytesPerSecond, shareBytes)
	}
	return l.shares[source].AllowN(now, n.size)
}

func (l *Log) writeDueNotes() {
	l.writeNotes(linesAtOnce, countingTime)

	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.notes) == 0 && l.dropped == 0 || l.isClosed {
		l.timer = nil
	} else {
		l.timer.Reset(noteInterval)
	}
}

// writeNotes writes some lines about notes that have had none for a while.
func (l *Log) writeNotes(maxLines int, minAge time.Duration) {
	due := l.takeNotes(maxLines, minAge)
	if len(due) == 0 {
		return
	}

	events := make([]Event, len(due))
	for i, n := range due {
		events[i] = n.event
		events[i].Count = n.count
		if n.complete != nil {
			n.complete(&events[i])
		}
	}

	hadProblem := l.Problem() != nil
	if err := l.Write(events...); err != nil && !hadProblem {
		l.log.Error("events are missing from the audit log", "error", err)
	}
}

// takeNotes returns copies of the notes that are due, and forgets those that have not occurred again.
func (l *Log) takeNotes(maxLines int, minAge time.Duration) (due []note) {
	l.mu.Lock()
	defer l.mu.Unlock()

	now := time.Now()
	if l.dropped > 0 && now.Sub(l.droppedAt) >= minAge {
		due = append(due, note{event: Event{Kind: Dropped}, count: l.dropped})
		l.dropped, l.droppedAt = 0, now
	}

	var kept, written []*note
	for _, n := range l.queue {
		switch isOld := now.Sub(n.writtenAt) >= minAge; {
		case isOld && n.count == 0:
			delete(l.notes, n.key)
			if l.byClass[n.key.class()]--; l.byClass[n.key.class()] == 0 {
				delete(l.byClass, n.key.class())
			}
		case isOld && len(due) < maxLines && l.takeShare(n, now):
			due, written = append(due, *n), append(written, n)
			n.count, n.writtenAt, n.event.Time = 0, now, time.Time{}
		default:
			kept = append(kept, n)
		}
	}
	l.queue = append(kept, written...)
	return due
}

// Close writes what was noted, and closes the file.
func (l *Log) Close() error {
	if l == nil {
		return nil
	}
	l.mu.Lock()
	l.isClosed = true
	l.mu.Unlock()
	l.writeNotes(maxNotes+1, 0)

	l.writing.Lock()
	defer l.writing.Unlock()
	return l.files.close()
}
