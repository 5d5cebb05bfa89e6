package access

import (
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/penstockio/penstock/internal/access/audit"
	"github.com/penstockio/penstock/internal/localuser"
)

// Origin is where a client comes from. It is known from the connection alone, never from what the client says.
type Origin struct {
	Interface string // kafka, rocketmq, mqtt, rest or local
	Listener  string
	Address   netip.Addr // not valid for clients that use no network

	refusal *localuser.Refusal // it applies while the store is open
}

// Identity is who a client has proved to be.
type Identity struct {
	User      string
	Roles     []string  // from a token; those of the stored user come on top
	Mechanism string    // by which it was proved; "" for Anonymous
	Until     time.Time // when the proof expires; zero: never

	// Epoch is that of the user whose password was checked; "" for other proofs.
	Epoch string

	// AccessKey is the user's sealed access key, if that was the proof.
	AccessKey string

	// WasStored is set for the owner of a connector who was a stored user then. Users of certificates and tokens need not be
	// stored, so only this tells that a missing owner was deleted.
	WasStored bool
}

// Session is a client with its identity. It is safe for concurrent use.
type Session struct {
	Origin
	Identity

	store     *Store
	isLocal   bool   // see LocalSession
	connector string // see ConnectorSession
	wasStored bool   // its user was in the store when it began
	current   atomic.Pointer[rights]
}

// rights is what a version of the store says about a session.
type rights struct {
	version  uint64
	ended    error // why the session may do nothing; nil if it is alive
	isOpen   bool
	isSuper  bool
	subjects []string
	indexes  []*ruleIndex

	// allowsByDefault is set for a connector that may do whatever no rule denies.
	allowsByDefault bool
}

// NewSession returns the session of a client that has logged in, or whose User is Anonymous.
func (s *Store) NewSession(origin Origin, identity Identity) *Session {
	origin.Address = origin.Address.Unmap().WithZone("")

	s.mu.RLock()
	defer s.mu.RUnlock()
	_, isStored := s.users[identity.User]
	return &Session{Origin: origin, Identity: identity, store: s, wasStored: isStored}
}

// LocalSession returns a session that may do everything. It is for the server itself, and for whoever owns its data
// directory. The name appears in the audit log.
func (s *Store) LocalSession(name string) *Session {
	session := s.NewSession(Origin{Interface: "local"}, Identity{User: name, Mechanism: "local"})
	session.isLocal = true
	return session
}

// ConnectorSession returns the session with which a connector uses topics and groups. It has the rules for the connector,
// and those of its owner, who is the last user that configured it without being a super user.
//
// A connector without an owner, whose User is "", may do whatever no rule denies, until a rule allows it something.
func (s *Store) ConnectorSession(connector string, owner Identity) *Session {
	session := s.NewSession(Origin{Interface: "connector"}, owner)
	session.connector = connector
	return session
}

// AsOwner returns the identity with which the session's user owns a connector.
func (s *Session) AsOwner() Identity {
	return Identity{User: s.User, Roles: s.Roles, WasStored: s.wasStored}
}

// CheckOwner returns an error of the kind ErrDenied if the owner in a ConnectorSession is disabled or was deleted. Such an
// owner keeps its rules, but nothing may leave the server for it.
func (s *Session) CheckOwner() error {
	switch user, isStored := s.store.User(s.User); {
	case user.IsDisabled:
		return errorf(ErrDenied, "its owner %s is disabled: enable that user, or hand it over to another", s.User)
	case s.WasStored && !isStored:
		return errorf(ErrDenied, "its owner %s was deleted: hand it over to another user", s.User)
	}
	return nil
}

// rights returns what the store says about the session now.
func (s *Session) rights() *rights {
	r := s.current.Load()
	if r == nil || r.version != s.store.version.Load() {
		r = s.store.rightsOf(s)
		s.current.Store(r)
	}
	return r
}

// Why sessions end.
var (
	errDisabled         = errors.New("the user is disabled")
	errPasswordChanged  = errors.New("the user was deleted, or has another password now")
	errAccessKeyChanged = errors.New("the user's access key was deleted or replaced")
)

func (s *Store) rightsOf(session *Session) *rights {
	s.mu.RLock()
	defer s.mu.RUnlock()

	r := &rights{version: s.version.Load(), isOpen: s.isOpenLocked()}
	user, isStored := s.users[session.User]
	switch {
	case session.isLocal:
		r.isSuper = true
		return r
	case r.isOpen && session.refusal != nil:
		r.isOpen, r.ended = false, session.refusal
		return r
	case session.connector != "": // see CheckOwner
		r.subjects = []string{ConnectorPrefix + session.connector, ConnectorPrefix + Any}
	case user.IsDisabled:
		r.ended = errDisabled
		return r
	case session.Epoch != "" && session.Epoch != user.Epoch, session.wasStored && !isStored:
		r.ended = errPasswordChanged
		return r
	case session.AccessKey != "" && session.AccessKey != user.AccessKey:
		r.ended = errAccessKeyChanged
		return r
	}

	if session.User != "" {
		r.isSuper = session.connector == "" && (user.IsSuper || slices.Contains(s.cfg.SuperUsers, session.User))
		r.subjects = append(r.subjects, UserPrefix+session.User, UserPrefix+Any)
		for _, role := range slices.Concat(user.Roles, session.Roles) {
			r.subjects = append(r.subjects, RolePrefix+role)
		}
	}
	if len(s.unreadable) > 0 || r.isSuper {
		return r
	}

	r.allowsByDefault = session.connector != "" && session.User == ""
	for _, subject := range r.subjects {
		if own := s.subjects[subject]; own != nil {
			if own.index.Load() == nil {
				own.index.Store(newRuleIndex(slices.Collect(maps.Values(own.rules))))
			}
			r.indexes = append(r.indexes, own.index.Load())
			r.allowsByDefault = r.allowsByDefault && !own.index.Load().hasAllows
		}
	}
	return r
}

// Ended returns why a change of the store has ended the session, or nil. It does not look at Until.
func (s *Session) Ended() error { return s.rights().ended }

// IsSuper reports whether the session is that of a super user.
func (s *Session) IsSuper() bool { return s.rights().isSuper }

// IsUnrestricted reports whether the session is that of a super user, or the server is open.
func (s *Session) IsUnrestricted() bool { return s.IsSuper() || s.rights().isOpen }

// IsLocal reports whether the session is from LocalSession.
func (s *Session) IsLocal() bool { return s.isLocal }

// IsAllowed reports whether the session may do an operation on a resource. It leaves no trace in the audit log, so it is
// for filtering lists. Requests use Check or Require.
func (s *Session) IsAllowed(op Operation, t ResourceType, name string) bool {
	r := s.rights()
	if t == Topic && s.store.IsOwnTopic(name) {
		return r.isSuper && op != Delete && op != Alter && op != AlterConfigs // I4
	}
	if r.isSuper || r.isOpen {
		return true
	}

	if t == MQTTFilter { // without a client id
		return s.FilterRights("").Allows(op, name)
	}

	var v verdict
	for _, index := range r.indexes {
		v.add(index.lookUp(t, name, s.Address))
	}
	if v.allowed != v.allowedExactly && s.store.needsExactRule(op, t, name) {
		v.allowed = v.allowedExactly
	}
	return (v.allowed.has(op) || r.allowsByDefault) && !v.denied.has(op)
}

// IsDenied reports whether a rule denies the session an operation on a resource.
func (s *Session) IsDenied(op Operation, t ResourceType, name string) bool {
	r := s.rights()
	return !r.isOpen && slices.ContainsFunc(r.indexes, func(x *ruleIndex) bool { return x.lookUp(t, name, s.Address).denied.has(op) })
}

// IsAllowedAny reports whether there is a name for which the session may do an operation.
func (s *Session) IsAllowedAny(op Operation, t ResourceType) bool {
	if r := s.rights(); r.isSuper || r.isOpen {
		return true
	}

	for _, rule := range s.ownRules(func(r Rule) bool { return !r.IsDenial && r.Type == t && r.operations().has(op) }) {
		// No rule has a zero byte, so this name is denied only if a rule denies the whole prefix.
		name := rule.Name
		if rule.IsPrefix || rule.isForAnyName() {
			name += "\x00"
		}
		if s.IsAllowed(op, t, name) {
			return true
		}
	}
	return false
}

// ownRules returns those rules of the session's subjects for which isWanted returns true.
func (s *Session) ownRules(isWanted func(Rule) bool) (rules []Rule) {
	subjects := s.rights().subjects

	s.store.mu.RLock()
	defer s.store.mu.RUnlock()
	for _, subject := range slices.Compact(slices.Sorted(slices.Values(subjects))) {
		if own := s.store.subjects[subject]; own != nil {
			for _, rule := range own.rules {
				if isWanted(rule) {
					rules = append(rules, rule)
				}
			}
		}
	}
	return rules
}

// Check is IsAllowed for a request. A denial goes into the audit log, with the name of the request.
func (s *Session) Check(request string, op Operation, t ResourceType, name string) bool {
	isAllowed := s.IsAllowed(op, t, name)
	if log := s.store.cfg.Audit; !isAllowed || log.RecordsAllows() && !s.isLocal {
		event := s.event(audit.Check)
		event.Request, event.Operation, event.OK = request, op.String(), isAllowed
		event.Resource = t.String() + ":" + name[:min(len(name), maxNameBytes)]
		if !s.rights().isOpen {
			log.Note(event, s.explainLater(op, t, name))
		}
	}
	return isAllowed
}

// explainLater returns a function that adds the deciding rule to an event. Most events are only counted, and need none.
func (s *Session) explainLater(op Operation, t ResourceType, name string) func(*audit.Event) {
	name = strings.Clone(name[:min(len(name), maxNameBytes+1)]) // no rule tells longer names apart
	return func(e *audit.Event) {
		if decision := s.Explain(op, t, name); decision.Rule != nil {
			e.Rule = decision.Rule.ID()
		} else {
			e.Why = decision.Reason
		}
	}
}

// Require is Check with an error, of the kind ErrDenied, that says what the session lacks.
func (s *Session) Require(op Operation, t ResourceType, name string) error {
	if s.Check("", op, t, name) {
		return nil
	}
	return errorf(ErrDenied, "%s lacks the right %s on %s %.300s", s.Principal(), op, t, name)
}

// refuse returns an error of the kind ErrDenied for something that no rule can allow.
func (s *Session) refuse(operation, resource, why string) error {
	event := s.event(audit.Check)
	event.Operation, event.Resource, event.Why = operation, resource, why
	s.store.cfg.Audit.Note(event, nil)
	return errorf(ErrDenied, "%s", why)
}

// Principal returns the session's name as rules have it, such as User:alice.
func (s *Session) Principal() string {
	switch {
	case s.connector != "":
		return ConnectorPrefix + s.connector
	case s.isLocal:
		return "Local:" + s.User
	}
	return UserPrefix + s.User
}

// RecordChange writes an administrative change into the audit log. The caller makes the change afterwards, and only if there
// is no error. before and after must not have secrets. While the store is open, nothing is recorded.
func (s *Session) RecordChange(operation, resource string, before, after any) error {
	return s.recordChange(s, audit.Event{Operation: operation, Resource: resource, Before: before, After: after})
}

// RecordChangeFor is RecordChange for a worker that acts for the owner of a connector. The line names the owner, and counts for
// the owner's share of the log.
func (s *Session) RecordChangeFor(owner, operation, resource string, before, after any) error {
	payer := s.store.NewSession(s.Origin, Identity{User: owner})
	why := "for a connector of " + payer.Principal()
	return s.recordChange(payer, audit.Event{Operation: operation, Resource: resource, Why: why, Before: before, After: after})
}

func (s *Session) recordChange(payer *Session, change audit.Event) error {
	if s.rights().isOpen {
		return nil
	}

	event := s.event(audit.Change)
	event.Operation, event.Resource, event.Why, event.OK = change.Operation, change.Resource, change.Why, true
	event.Before, event.After = change.Before, change.After
	if !payer.IsSuper() {
		if err := s.store.auditShares.take(payer.Principal(), event); err != nil {
			return err
		}
	}
	if err := s.store.cfg.Audit.Write(event); err != nil {
		return fmt.Errorf("the change was not made: %w", err)
	}
	return nil
}

// RecordFailure writes into the audit log that a change has failed after RecordChange.
func (s *Session) RecordFailure(operation, resource, why string) {
	if !s.rights().isOpen {
		event := s.event(audit.Change)
		event.Operation, event.Resource, event.Why = operation, resource, why
		s.store.cfg.Audit.Note(event, nil)
	}
}

// Record writes into the audit log that something else has happened to the session, such as its end.
func (s *Session) Record(kind audit.Kind, resource, why string) {
	if !s.rights().isOpen {
		event := s.event(kind)
		event.Resource, event.Why, event.OK = resource, why, true
		s.store.cfg.Audit.Note(event, nil)
	}
}

func (s *Session) event(kind audit.Kind) audit.Event {
	event := s.Origin.Event(kind)
	event.Who, event.Mechanism = s.Principal(), s.Mechanism
	if s.connector != "" && s.User != "" {
		event.Owner = UserPrefix + s.User
	}
	return event
}

// Event returns an event for the audit log that says where a client comes from.
func (o Origin) Event(kind audit.Kind) audit.Event {
	event := audit.Event{Kind: kind, Interface: o.Interface, Listener: o.Listener}
	if o.Address.IsValid() {
		event.Source = o.Address.String()
	}
	return event
}
