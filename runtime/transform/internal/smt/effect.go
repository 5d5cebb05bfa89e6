package smt

import "sync/atomic"

// Effect remembers whether a setting has had an effect on a record. One transform often gets the records of many tables, so
// the setting only counts as idle if it has had none on any. It is safe for concurrent use.
type Effect struct{ hasApplied, hasMissed atomic.Bool }

// Note is called for a record to which the setting might have applied.
func (e *Effect) Note(hasApplied bool) {
	outcome := &e.hasMissed
	if hasApplied {
		outcome = &e.hasApplied
	}
	if !outcome.Load() {
		outcome.Store(true)
	}
}

// IsIdle reports whether there were records, and the setting has applied to none.
func (e *Effect) IsIdle() bool { return e.hasMissed.Load() && !e.hasApplied.Load() }
