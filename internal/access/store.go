package access

import (
	"context"
	"crypto/rand"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/penstockio/penstock/internal/access/audit"
	"github.com/penstockio/penstock/internal/localuser"
	"github.com/penstockio/penstock/internal/wait"
)

// DefaultTopic is the topic in which a store is kept. The bundled broker always uses this one.
const DefaultTopic = "connect-access"

// Log is where a store keeps its records.
type Log interface {
	// Append stores all records or none. It returns when they are durable, and have been given to [Store.Apply].
	Append(ctx context.Context, records []Record) error
}

// Config is the configuration of a store.
type Config struct {
	// SuperUsers may do everything, whatever the store says about them, unless they are disabled. With any, the store is
	// not open.
	SuperUsers []string

	// Topic is the topic in which the store is kept; "" means DefaultTopic. Only super users have rights on it.
	Topic string

	// WorkerGroup and WorkerTopics are those of the workers. Whoever may use them can run any connector and read its secrets.
	// So only a rule with the exact name allows more than to describe them.
	WorkerGroup  string
	WorkerTopics []string

	// LocalUsers decides who is served while the store is open; nil: everybody.
	LocalUsers *localuser.Guard

	Audit *audit.Log // nil: nothing is audited
}

// Store holds users, rules and quotas. It is safe for concurrent use.
type Store struct {
	cfg      Config
	changing wait.Mutex    // is held from the checks of a change until it is applied
	version  atomic.Uint64 // grows with each change

	auditShares  auditShares
	requestTopic string

	mu            sync.RWMutex
	log           Log
	changed       chan struct{} // is closed and replaced at each change
	hasRecords    bool
	isClosed      bool // see EndOpenMode
	users         map[string]User
	subjects      map[string]*subjectRules
	subjectOfRule map[string]string // by the id of the rule
	quotas        map[string]Quota  // by Entity.String
	decoy         []byte            // see Decoy
	unreadable    map[string]error  // by the key of the record
}

// subjectRules are the rules of one subject.
type subjectRules struct {
	rules map[string]Rule           // by their ids
	index atomic.Pointer[ruleIndex] // nil until a session needs it
}

// NewStore returns an empty store. Its owner gives it all records of its log, and then calls SetLog.
func NewStore(cfg Config) *Store {
	if cfg.Topic == "" {
		cfg.Topic = DefaultTopic
	}
	return &Store{
		cfg:           cfg,
		requestTopic:  cfg.Topic + "-requests",
		changing:      wait.NewMutex(),
		changed:       make(chan struct{}),
		users:         map[string]User{},
		subjects:      map[string]*subjectRules{},
		subjectOfRule: map[string]string{},
		quotas:        map[string]Quota{},
		decoy:         []byte(rand.Text()),
		unreadable:    map[string]error{},
	}
}

// ParseSuperUsers parses the value of Kafka's setting super.users, such as User:admin;User:CN=broker.
func ParseSuperUsers(list string) ([]string, error) {
	var names []string
	for item := range strings.SplitSeq(list, ";") {
		if item = strings.TrimSpace(item); item == "" {
			continue
		}
		name, isUser := strings.CutPrefix(item, UserPrefix)
		if !isUser || name == "" || name == Any {
			return nil, invalidf("super.users: %q must be User:name, with semicolons between several", item)
		}
		names = append(names, name)
	}
	return names, nil
}

// SetLog sets the log to which changes are appended. Until it is called, all changes fail.
func (s *Store) SetLog(log Log) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.log = log
}

// Topic returns the name of the topic in which the store is kept.
func (s *Store) Topic() string { return s.cfg.Topic }

// RequestTopic returns the name of the topic with the requests that users make. Like Topic, it is only for super users.
func (s *Store) RequestTopic() string { return s.requestTopic }

// IsOwnTopic reports whether a topic is Topic or RequestTopic.
func (s *Store) IsOwnTopic(name string) bool { return name == s.cfg.Topic || name == s.requestTopic }

// needsExactRule reports whether rules for a prefix or for all names can't allow an operation.
func (s *Store) needsExactRule(op Operation, t ResourceType, name string) bool {
	isOfWorkers := t == Topic && slices.Contains(s.cfg.WorkerTopics, name) || t == Group && name == s.cfg.WorkerGroup && name != ""
	return isOfWorkers && op != Describe && op != DescribeConfigs
}

// Audit returns the audit log, which may be nil.
func (s *Store) Audit() *audit.Log { return s.cfg.Audit }

// IsOpen reports whether all who are served may do everything, because there has never been a user.
func (s *Store) IsOpen() bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.isOpenLocked()
}

// EndOpenMode makes the store check rights from now on, even if it has no record.
func (s *Store) EndOpenMode() {
	s.mu.Lock()
	s.isClosed = true
	s.mu.Unlock()

	s.Apply() // tells the sessions
}

func (s *Store) isOpenLocked() bool {
	return !s.hasRecords && !s.isClosed && len(s.cfg.SuperUsers) == 0
}

// Version returns a number that grows with each change.
func (s *Store) Version() uint64 { return s.version.Load() }

// Changed returns a channel that is closed at the next change.
func (s *Store) Changed() <-chan struct{} {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.changed
}

// Problem returns an error if a record of the log could not be read.
func (s *Store) Problem() error {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if len(s.unreadable) == 0 {
		return nil
	}

	key := slices.Min(slices.Collect(maps.Keys(s.unreadable)))
	return fmt.Errorf("only super users may do anything, because the record %.100q of topic %s can't be read: %w. Run the "+
		"version that wrote it, or write a tombstone for it as a super user", key, s.cfg.Topic, s.unreadable[key])
}

// User returns the user with a name.
func (s *Store) User(name string) (User, bool) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	user, exists := s.users[name]
	return user.clone(), exists
}

// Users returns all users, sorted by name.
func (s *Store) Users() []User {
	s.mu.RLock()
	defer s.mu.RUnlock()

	users := make([]User, 0, len(s.users))
	for _, name := range slices.Sorted(maps.Keys(s.users)) {
		users = append(users, s.users[name].clone())
	}
	return users
}

// Decoy returns a credential that no password matches, for a user who has none. It is always the same for a name, so a client
// can't tell from its salt whether the user exists.
func (s *Store) Decoy(name string, m Mechanism) Credential {
	s.mu.RLock()
	defer s.mu.RUnlock()

	const alphabet, saltLength = "abcdefghijklmnopqrstuvwxyz234567", 26 // as in SetPassword
	salt := m.HMAC(s.decoy, name)[:saltLength]
	for i, b := range salt {
		salt[i] = alphabet[int(b)%len(alphabet)]
	}
	return NewCredential(m, salt, DefaultIterations, []byte(rand.Text()))
}

// Rules returns the rules for which isWanted returns true, sorted by subject and resource. isWanted must not use the store.
func (s *Store) Rules(isWanted func(Rule) bool) []Rule {
	var rules []Rule
	s.mu.RLock()
	for _, subject := range s.subjects {
		for _, rule := range subject.rules {
			if isWanted(rule) {
				rules = append(rules, rule)
			}
		}
	}
	s.mu.RUnlock()

	slices.SortFunc(rules, compareRules)
	return rules
}

// Quotas returns all quotas, sorted by entity.
func (s *Store) Quotas() []Quota {
	s.mu.RLock()
	defer s.mu.RUnlock()

	quotas := make([]Quota, 0, len(s.quotas))
	for _, key := range slices.Sorted(maps.Keys(s.quotas)) {
		quotas = append(quotas, s.quotas[key].clone())
	}
	return quotas
}
