// Package accesstest has a store of users and rules for tests. Its log is in memory.
package accesstest

import (
	"context"
	"testing"

	"github.com/penstockio/penstock/internal/access"
)

// Log keeps the records of a store.
type Log struct {
	Store   *access.Store
	Records []access.Record
	Err     error // if it is set, appends fail
}

// Append implements access.Log.
func (l *Log) Append(_ context.Context, records []access.Record) error {
	if l.Err == nil {
		l.Records = append(l.Records, records...)
		l.Store.Apply(records...)
	}
	return l.Err
}

// NewStore returns an open store with its log.
func NewStore(cfg access.Config) (*access.Store, *Log) {
	log := &Log{Store: access.NewStore(cfg)}
	log.Store.SetLog(log)
	return log.Store, log
}

// Change makes changes in a local session, and ends the test if that fails.
func Change(t testing.TB, s *access.Store, collect func(*access.Changes) error) {
	t.Helper()
	if err := s.Change(t.Context(), s.LocalSession("test"), collect); err != nil {
		t.Fatal(err)
	}
}

// PutUser stores a user, whose password is the name followed by "-secret".
func PutUser(t testing.TB, s *access.Store, user access.User) {
	t.Helper()
	if err := user.SetPassword(user.Name + "-secret"); err != nil {
		t.Fatal(err)
	}
	Change(t, s, func(c *access.Changes) error { return c.PutUser(user) })
}

// EditUser changes a user.
func EditUser(t testing.TB, s *access.Store, name string, edit func(*access.User)) {
	t.Helper()
	Change(t, s, func(c *access.Changes) error {
		user, _ := c.User(name)
		edit(&user)
		return c.PutUser(user)
	})
}

// Allow adds a rule for each of some operations. A name that ends in * is a prefix.
func Allow(t testing.TB, s *access.Store, subject string, resource access.ResourceType, name string, ops ...access.Operation) {
	t.Helper()
	rule := access.Rule{Subject: subject, Type: resource, From: access.Any}
	rule.Name, rule.IsPrefix = access.ParsePattern(name)

	for _, rule.Operation = range ops {
		Change(t, s, func(c *access.Changes) error { return c.AddRule(rule) })
	}
}
