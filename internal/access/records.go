package access

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
)

// Record is a record of the topic in which a store is kept. docs/internals/formats/access.md describes them.
type Record struct {
	Key   string
	Value []byte // nil: the key is deleted
}

// The beginnings of the keys of records.
const (
	userKey  = "u/"
	ruleKey  = "r/"
	quotaKey = "q/"
	decoyKey = "d/"
)

const recordVersion = 1

// value is the value of a record. One of its members is set, besides the version.
type value struct {
	Version int    `json:"v"`
	User    *User  `json:"user,omitempty"`
	Rule    *Rule  `json:"rule,omitempty"`
	Quota   *Quota `json:"quota,omitempty"`
	Decoy   []byte `json:"decoy,omitempty"`
}

// key returns the key that belongs to a value, or an error if the value is not valid.
func (v value) key() (string, error) {
	switch {
	case v.User != nil:
		return userKey + v.User.Name, v.User.check()
	case v.Rule != nil:
		return ruleKey + v.Rule.ID(), v.Rule.Check()
	case v.Quota != nil:
		return quotaKey + v.Quota.Entity.String(), v.Quota.Check()
	case v.Decoy != nil:
		return decoyKey, nil
	}
	return "", errors.New("it is empty")
}

func (v value) record() Record {
	v.Version = recordVersion
	key, _ := v.key()             // the caller has checked the value
	encoded, _ := json.Marshal(v) // so it can't fail
	return Record{key, encoded}
}

// decode returns the value of a record, which is zero if the key is deleted.
func (r Record) decode() (v value, err error) {
	if r.Value == nil {
		return v, nil
	}
	if err := json.Unmarshal(r.Value, &v); err != nil {
		return v, err
	}
	if v.Version != recordVersion {
		return v, fmt.Errorf("it has version %d, and this program knows %d", v.Version, recordVersion)
	}

	key, err := v.key()
	if err == nil && key != r.Key {
		err = errors.New("its key is that of another value")
	}
	return v, err
}

// Apply makes records of the store's log take effect, all at the same moment.
//
// A record that can't be read might be a rule that denies something. So from then on only super users may do anything, until
// its key is written again or deleted. Problem names it.
func (s *Store) Apply(records ...Record) {
	values, errs := make([]value, len(records)), make([]error, len(records))
	for i, r := range records {
		values[i], errs[i] = r.decode()
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	for i, r := range records {
		s.removeLocked(r.Key)
		if errs[i] != nil {
			s.unreadable[r.Key] = errs[i]
		} else {
			s.putLocked(r.Key, values[i])
		}
	}

	s.hasRecords = s.hasRecords || len(records) > 0
	s.version.Add(1)
	close(s.changed)
	s.changed = make(chan struct{})
}

func (s *Store) removeLocked(key string) {
	delete(s.unreadable, key)

	switch name := key[strings.IndexByte(key, '/')+1:]; {
	case strings.HasPrefix(key, userKey):
		delete(s.users, name)
	case strings.HasPrefix(key, quotaKey):
		delete(s.quotas, name)
	case strings.HasPrefix(key, ruleKey):
		s.removeRuleLocked(name)
	}
}

func (s *Store) removeRuleLocked(id string) {
	subject, exists := s.subjectOfRule[id]
	if !exists {
		return
	}

	delete(s.subjectOfRule, id)
	delete(s.subjects[subject].rules, id)
	s.subjects[subject].index.Store(nil)
	if len(s.subjects[subject].rules) == 0 {
		delete(s.subjects, subject)
	}
}

func (s *Store) putLocked(key string, v value) {
	switch {
	case v.User != nil:
		s.users[v.User.Name] = *v.User
	case v.Rule != nil:
		id, subject := strings.TrimPrefix(key, ruleKey), v.Rule.Subject
		if s.subjects[subject] == nil {
			s.subjects[subject] = &subjectRules{rules: map[string]Rule{}}
		}
		s.subjectOfRule[id], s.subjects[subject].rules[id] = subject, *v.Rule
		s.subjects[subject].index.Store(nil)
	case v.Quota != nil:
		s.quotas[strings.TrimPrefix(key, quotaKey)] = *v.Quota
	case v.Decoy != nil:
		s.decoy = v.Decoy
	}
}
