package access

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/penstockio/penstock/internal/access/audit"
)

// Limits of a store.
const (
	MaxChanges         = 10_000 // that are made together
	maxRules           = 100_000
	maxRulesPerSubject = 10_000
	maxUsers           = 100_000
	maxQuotas          = 100_000
)

// Changes collects changes of a store that are made together: all of them, or none. Its methods check each change against
// the rights of the session, the store, and the changes before it.
type Changes struct {
	store *Store
	by    *Session

	users  map[string]*User // nil: deleted
	rules  map[string]*Rule // by id; nil: removed
	quotas map[string]Quota

	newRules map[string]int // how many rules each subject gets, less those that it loses
	added    counts
	records  []Record
	events   []audit.Event
}

type counts struct{ users, rules, quotas int }

// Change calls collect, and makes the changes that it has collected, unless it returns an error. So collect decides
// whether a change that is refused fails the others too.
func (s *Store) Change(ctx context.Context, by *Session, collect func(*Changes) error) error {
	if err := s.changing.Lock(ctx); err != nil {
		return err
	}
	defer s.changing.Unlock()

	c := &Changes{
		store:    s,
		by:       by,
		users:    map[string]*User{},
		rules:    map[string]*Rule{},
		quotas:   map[string]Quota{},
		newRules: map[string]int{},
	}
	if err := collect(c); err != nil || len(c.records) == 0 {
		return err
	}
	return c.commit(ctx)
}

func (c *Changes) commit(ctx context.Context) error {
	s := c.store
	s.mu.RLock()
	log := s.log
	if !s.hasRecords {
		c.records = append(c.records, value{Decoy: s.decoy}.record())
	}
	s.mu.RUnlock()
	if log == nil {
		return errors.New("users and ACLs can't be changed yet: the server is still starting")
	}

	if err := s.cfg.Audit.Write(c.events...); err != nil { // I2
		return fmt.Errorf("the change was not made: %w", err)
	}
	if err := log.Append(ctx, c.records); err != nil {
		failure := c.by.event(audit.Change)
		failure.Why = fmt.Sprintf("the last %d changes may not have been stored: %v", len(c.events), err)
		_ = s.cfg.Audit.Write(failure) // the caller gets the first error
		return fmt.Errorf("storing the change in topic %s: %w", s.cfg.Topic, err)
	}
	return nil
}

// add notes a change. before or after is nil if the thing does not exist then.
func (c *Changes) add(record Record, operation, resource string, before, after any) {
	event := c.by.event(audit.Change)
	event.Operation, event.Resource, event.OK = operation, resource, true
	event.Before, event.After = before, after
	c.records, c.events = append(c.records, record), append(c.events, event)
}

// mayChange returns an error unless one more change may be made, for which the session needs an operation on the cluster.
func (c *Changes) mayChange(op Operation) error {
	switch {
	case len(c.records) >= MaxChanges:
		return invalidf("at most %d changes can be made at once", MaxChanges)
	case c.store.IsOpen() && len(c.users) == 0:
		return ErrOpen
	}
	return c.by.Require(op, Cluster, ClusterName)
}

// AddRule adds a rule, unless it exists.
func (c *Changes) AddRule(rule Rule) error {
	if err := c.mayChange(Alter); err != nil {
		return err
	}
	if err := rule.Check(); err != nil {
		return err
	}
	id := rule.ID()
	if c.hasRule(id) {
		return nil
	}

	total, ofSubject := c.store.countRules(rule.Subject)
	if total+c.added.rules >= maxRules || ofSubject+c.newRules[rule.Subject] >= maxRulesPerSubject {
		return invalidf("there can be %d ACLs, and %d for one subject: use prefixes and roles", maxRules, maxRulesPerSubject)
	}

	c.rules[id] = &rule
	c.added.rules++
	c.newRules[rule.Subject]++
	c.add(value{Rule: &rule}.record(), "create", "rule:"+id, nil, rule)
	return nil
}

// RemoveRule removes a rule, if it exists.
func (c *Changes) RemoveRule(rule Rule) error {
	if err := c.mayChange(Alter); err != nil {
		return err
	}
	id := rule.ID()
	if !c.hasRule(id) {
		return nil
	}

	c.rules[id] = nil
	c.added.rules--
	c.newRules[rule.Subject]--
	c.add(Record{Key: ruleKey + id}, "delete", "rule:"+id, rule, nil)
	return nil
}

func (c *Changes) hasRule(id string) bool {
	if rule, isChanged := c.rules[id]; isChanged {
		return rule != nil
	}

	c.store.mu.RLock()
	defer c.store.mu.RUnlock()
	_, exists := c.store.subjectOfRule[id]
	return exists
}

func (s *Store) countRules(subject string) (total, ofSubject int) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if own := s.subjects[subject]; own != nil {
		ofSubject = len(own.rules)
	}
	return len(s.subjectOfRule), ofSubject
}

// User returns a user as the changes so far leave it. If there is none, it returns one that has only the name.
func (c *Changes) User(name string) (user User, exists bool) {
	if changed, isChanged := c.users[name]; !isChanged {
		user, exists = c.store.User(name)
	} else if changed != nil {
		user, exists = changed.clone(), true
	}
	user.Name = name
	return user, exists
}

// PutUser creates a user, or replaces one. The first user must be a super user, and only a local session can create it.
func (c *Changes) PutUser(user User) error {
	isFirst := c.store.IsOpen() && c.by.isLocal && user.IsSuper
	if !isFirst {
		if err := c.mayChange(Alter); err != nil {
			return err
		}
	}
	if err := user.check(); err != nil {
		return err
	}

	before, exists := c.User(user.Name)
	if err := checkNewName(user.Name); err != nil && !exists {
		return err
	}
	if getsPassword := len(user.Credentials) > 0 && len(before.Credentials) == 0; getsPassword && strings.Contains(user.Name, ":") {
		return invalidf("user %q can't have a password, since HTTP's basic authentication ends a name at its first colon: "+
			"choose a name without a colon", user.Name)
	}
	if err := c.checkSuperUsers(before, user); err != nil || exists && reflect.DeepEqual(before, user) {
		return err
	}
	if !exists && c.store.counts().users+c.added.users >= maxUsers {
		return invalidf("there can be %d users at most", maxUsers)
	}

	user = user.clone()
	c.users[user.Name] = &user
	record, resource := value{User: &user}.record(), "user:"+user.Name
	switch {
	case !exists:
		c.added.users++
		c.add(record, "create", resource, nil, user.Info())
	case before.Epoch != user.Epoch:
		c.add(record, "set-password", resource, before.Info(), user.Info())
	case before.AccessKey != user.AccessKey:
		c.add(record, "set-access-key", resource, before.Info(), user.Info())
	default:
		c.add(record, "alter", resource, before.Info(), user.Info())
	}
	return nil
}

// DeleteUser deletes a user. Rules that name the user stay, since they also apply to certificates and tokens.
func (c *Changes) DeleteUser(name string) error {
	if err := c.mayChange(Alter); err != nil {
		return err
	}
	before, exists := c.User(name)
	if !exists {
		return errorf(ErrNotFound, "there is no user %.300q", name)
	}
	if err := c.checkSuperUsers(before, User{Name: name}); err != nil {
		return err
	}

	c.users[name] = nil
	c.added.users--
	c.add(Record{Key: userKey + name}, "delete", "user:"+name, before.Info(), nil)
	return nil
}

// checkSuperUsers returns an error if somebody else changes a super user, or if none would be left (I4).
func (c *Changes) checkSuperUsers(before, after User) error {
	configured := c.store.cfg.SuperUsers
	concernsSuperUser := before.IsSuper || after.IsSuper || slices.Contains(configured, before.Name)
	if concernsSuperUser && !c.by.IsSuper() {
		return c.by.refuse("alter", "user:"+before.Name, "only a super user may create or change a super user")
	}

	isActive := func(u User) bool { return u.IsSuper && !u.IsDisabled }
	if c.store.IsOpen() && len(c.users) == 0 && !isActive(after) {
		return invalidf("the first user must be an enabled super user")
	}
	if !isActive(before) || isActive(after) || len(configured) > 0 {
		return nil
	}

	for _, stored := range c.store.Users() {
		if other, _ := c.User(stored.Name); other.Name != before.Name && isActive(other) {
			return nil
		}
	}
	return invalidf("%s is the last enabled super user: make another one first", before.Name)
}

// SetQuota changes some limits of an entity, and removes others.
func (c *Changes) SetQuota(change Quota, remove ...string) error {
	if err := c.mayChange(AlterConfigs); err != nil {
		return err
	}
	if err := change.Check(); err != nil {
		return err
	}

	key := change.Entity.String()
	before := c.quota(key)
	after := Quota{Entity: change.Entity, Limits: map[string]float64{}}
	for _, limits := range []map[string]float64{before.Limits, change.Limits} {
		for name, limit := range limits {
			if !slices.Contains(remove, name) {
				after.Limits[name] = limit
			}
		}
	}

	record := value{Quota: &after}.record()
	switch isNew := len(before.Limits) == 0; {
	case len(after.Limits) == 0 && isNew:
		return nil
	case len(after.Limits) == 0:
		record.Value = nil
	case isNew && c.store.counts().quotas+c.added.quotas >= maxQuotas:
		return invalidf("there can be %d quotas at most", maxQuotas)
	case isNew:
		c.added.quotas++
	}

	c.quotas[key] = after
	c.add(record, "alter", "quota:"+key, before.Limits, after.Limits)
	return nil
}

func (c *Changes) quota(key string) Quota {
	if changed, isChanged := c.quotas[key]; isChanged {
		return changed
	}

	c.store.mu.RLock()
	defer c.store.mu.RUnlock()
	return c.store.quotas[key]
}

func (s *Store) counts() counts {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return counts{len(s.users), len(s.subjectOfRule), len(s.quotas)}
}

// Bootstrap creates the first user, a super user, if the store has none. It reports whether it did.
func (s *Store) Bootstrap(ctx context.Context, name, password string) (isCreated bool, err error) {
	err = s.Change(ctx, s.LocalSession("bootstrap"), func(c *Changes) error {
		if s.counts().users > 0 {
			return nil
		}

		user := User{Name: name, IsSuper: true}
		if err := user.SetPassword(password); err != nil {
			return err
		}
		isCreated = true
		return c.PutUser(user)
	})
	return isCreated && err == nil, err
}
