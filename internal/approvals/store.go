package approvals

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/errs"
	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/runtime/kafka/table"
)

const (
	lifetime  = 7 * 24 * time.Hour  // of a pending request
	retention = 14 * 24 * time.Hour // of all requests, from their creation

	maxPendingOfUser = 20
	maxOfUser        = 100
	maxRequests      = 5000

	recordVersion = 1
)

// record is the value of a record. It has one member besides the version.
type record struct {
	Version  int                  `json:"v"`
	Request  *api.Request         `json:"request,omitempty"`
	Decision *api.RequestDecision `json:"decision,omitempty"`
	Outcome  *api.RequestDecision `json:"outcome,omitempty"` // of an approval
}

func (r record) withKey(key string) table.Record {
	r.Version = recordVersion
	value, _ := json.Marshal(r) // these types can't fail
	return table.Record{Key: []byte(key), Value: value}
}

// entry is a request with the keys of its records.
type entry struct {
	api.Request
	keys        []string // the first one is that of the request
	decisionKey string   // of the decision that counts
}

// Store has the requests of a worker group. It is safe for concurrent use.
type Store struct {
	clients *kafka.Clients
	topic   kafka.TopicSpec
	log     *slog.Logger
	now     func() time.Time

	submitting wait.Mutex // is held from the check of the limits until a request is stored
	opening    wait.Mutex // guards the next two
	records    *table.Table
	isClosed   bool

	mu      sync.Mutex
	entries map[string]*entry
}

// NewStore returns a store in a topic. It does not connect before its first use.
func NewStore(clients *kafka.Clients, spec kafka.TopicSpec, log *slog.Logger) *Store {
	spec.Partitions = 1
	return &Store{
		clients:    clients,
		topic:      spec,
		log:        log,
		now:        time.Now,
		submitting: wait.NewMutex(),
		opening:    wait.NewMutex(),
		entries:    map[string]*entry{},
	}
}

// Close stops reading the topic.
func (s *Store) Close() {
	_ = s.opening.Lock(context.Background()) // this context never ends
	defer s.opening.Unlock()
	if s.isClosed = true; s.records != nil {
		s.records.Close()
	}
}

func (s *Store) open(ctx context.Context) (err error) {
	if err := s.opening.Lock(ctx); err != nil {
		return err
	}
	defer s.opening.Unlock()
	if s.isClosed {
		return errs.Errorf(errs.NotReady, "the worker is stopping")
	}
	if s.records == nil {
		s.records, err = table.Open(ctx, s.clients, table.Spec{Topic: s.topic, ExactPartitions: true, Apply: s.apply}, s.log)
	}
	return err
}

func (s *Store) catchUp(ctx context.Context) error {
	if err := s.open(ctx); err != nil {
		return fmt.Errorf("opening the topic of requests: %w", err)
	}
	return s.records.ReadToEnd(ctx)
}

func (s *Store) apply(stored *kgo.Record) {
	key := string(stored.Key)
	id, _, _ := strings.Cut(key, "/")
	s.mu.Lock()
	defer s.mu.Unlock()

	var r record
	switch e := s.entries[id]; {
	case stored.Value == nil:
		delete(s.entries, id)
	case json.Unmarshal(stored.Value, &r) != nil || r.Version != recordVersion:
		delete(s.entries, id) // the record may be a decision, so the request must not stay pending
		s.log.Warn("a request is left out, since one of its records can't be read", "offset", stored.Offset)
	case e == nil && r.Request != nil && r.Request.ID == key:
		s.entries[id] = &entry{Request: *r.Request, keys: []string{key}}
	case e != nil:
		e.keys = append(e.keys, key)
		if r.Decision != nil && e.State == api.RequestPending {
			e.RequestDecision, e.decisionKey = *r.Decision, key
		} else if r.Outcome != nil && e.State == api.RequestApproving {
			e.RequestDecision = *r.Outcome
		}
	}
}

// at returns the request as it is at a time, and whether it is still kept then.
func (e *entry) at(now time.Time) (r api.Request, isKept bool) {
	if r = e.Request; r.State == api.RequestPending && !now.Before(r.Expires) {
		r.State = api.RequestExpired
	}
	return r, now.Sub(r.Created) < retention
}

// List returns all requests: pending ones first, and then the newest.
func (s *Store) List(ctx context.Context) ([]api.Request, error) {
	if err := s.catchUp(ctx); err != nil {
		return nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()

	var pending, others []api.Request
	newestFirst := func(a, b *entry) int { return cmp.Or(b.Created.Compare(a.Created), cmp.Compare(a.ID, b.ID)) }
	for _, e := range slices.SortedFunc(maps.Values(s.entries), newestFirst) {
		if r, isKept := e.at(s.now()); r.State == api.RequestPending {
			pending = append(pending, r)
		} else if isKept {
			others = append(others, r)
		}
	}
	return append(pending, others...), nil
}

// NotFound returns the error for a request that does not exist, or that the caller may not see.
func NotFound(id string) error { return errs.Errorf(errs.NotFound, "there is no request %.50q", id) }

// Get returns one request.
func (s *Store) Get(ctx context.Context, id string) (api.Request, error) {
	if err := s.catchUp(ctx); err != nil {
		return api.Request{}, err
	}
	r, _, err := s.lookUp(id)
	return r, err
}

func (s *Store) lookUp(id string) (_ api.Request, decisionKey string, _ error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if e := s.entries[id]; e != nil {
		if r, isKept := e.at(s.now()); isKept {
			return r, e.decisionKey, nil
		}
	}
	return api.Request{}, "", NotFound(id)
}

// ErrLimit means that there are too many requests.
var ErrLimit = errors.New("too many requests")

// Submit stores a new request of a user, and deletes the requests that are no longer kept.
func (s *Store) Submit(ctx context.Context, user string, asked api.NewRequest) (r api.Request, err error) {
	if err := check(asked); err != nil {
		return r, err
	}
	if err := s.submitting.Lock(ctx); err != nil {
		return r, err
	}
	defer s.submitting.Unlock()
	if err := s.checkLimits(ctx, user); err != nil {
		return r, err
	}

	r = api.Request{ID: newID(), NewRequest: asked, User: user}
	r.Created = s.now().UTC().Truncate(time.Millisecond)
	r.State, r.Expires = api.RequestPending, r.Created.Add(lifetime)
	return r, s.records.WriteApplied(ctx, append(s.tombstones(s.isOutdated), record{Request: &r}.withKey(r.ID))...)
}

func newID() string { return strings.ToLower(rand.Text()[:12]) }

func (s *Store) checkLimits(ctx context.Context, user string) error {
	all, err := s.List(ctx)
	total := len(all)
	own := slices.DeleteFunc(all, func(r api.Request) bool { return r.User != user })
	switch {
	case len(own) >= maxPendingOfUser && own[maxPendingOfUser-1].State == api.RequestPending:
		return fmt.Errorf("%w: a user may have %d pending ones, so withdraw one first", ErrLimit, maxPendingOfUser)
	case len(own) >= maxOfUser || total >= maxRequests:
		return fmt.Errorf("%w: within %.0f days a user may make %d, and all users together %d",
			ErrLimit, retention.Hours()/24, maxOfUser, maxRequests)
	}
	return err
}

func (s *Store) isOutdated(e *entry) bool {
	_, isKept := e.at(s.now())
	return !isKept
}

// tombstones returns the records that delete the selected requests.
func (s *Store) tombstones(isSelected func(*entry) bool) (tombstones []table.Record) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, e := range s.entries {
		if isSelected(e) {
			for _, key := range e.keys {
				tombstones = append(tombstones, table.Record{Key: []byte(key)})
			}
		}
	}
	return tombstones
}

// DeleteAllOf deletes all requests of a user.
func (s *Store) DeleteAllOf(ctx context.Context, user string) error {
	if err := s.submitting.Lock(ctx); err != nil {
		return err
	}
	defer s.submitting.Unlock()
	if err := s.catchUp(ctx); err != nil {
		return err
	}

	tombstones := s.tombstones(func(e *entry) bool { return e.User == user })
	if len(tombstones) == 0 {
		return nil
	}
	return s.records.WriteApplied(ctx, tombstones...)
}

func notPending(r api.Request) error {
	return errs.Errorf(errs.AlreadyExists, "request %s is no longer pending, but %s", r.ID, r.State)
}

// CheckDecision returns the error that [Store.Decide] would return for a request in its present state.
func CheckDecision(r api.Request, comment string) error {
	if err := checkText("the comment", comment, maxTextBytes); err != nil {
		return err
	}
	if r.State != api.RequestPending {
		return notPending(r)
	}
	return nil
}

// Decide stores a decision. It succeeds at most once for each request, on all workers together.
func (s *Store) Decide(ctx context.Context, id string, d api.RequestDecision) (api.Request, error) {
	r, err := s.Get(ctx, id)
	if err := cmp.Or(err, CheckDecision(r, d.Comment)); err != nil {
		return r, err
	}

	key := id + "/" + newID()
	d.Decided = s.now().UTC().Truncate(time.Millisecond)
	if err := s.records.WriteApplied(ctx, record{Decision: &d}.withKey(key)); err != nil {
		return r, fmt.Errorf("storing the decision: %w", err)
	}
	r, firstKey, err := s.lookUp(id)
	if err == nil && firstKey != key {
		err = notPending(r)
	}
	return r, err
}

// Finish stores the outcome of an approval that Decide has returned. failure is nil if the change was made.
func (s *Store) Finish(ctx context.Context, r api.Request, failure error) (api.Request, error) {
	if r.State = api.RequestApproved; failure != nil {
		r.State, r.Error = api.RequestFailed, fmt.Sprintf("%.*s", maxTextBytes, failure)
	}
	if err := s.records.WriteApplied(ctx, record{Outcome: &r.RequestDecision}.withKey(r.ID+"/outcome")); err != nil {
		return r, fmt.Errorf("storing that request %s is %s: %w", r.ID, r.State, err)
	}
	return r, nil
}
