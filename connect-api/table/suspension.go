package table

import (
	"errors"
	"fmt"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/backoff"
)

// suspensionPhase is where a partition is between a failure and its recovery.
type suspensionPhase uint8

const (
	waiting   suspensionPhase = iota // its records are ignored until retryAt
	seeking                          // the worker was asked for them again
	retrying                         // they are written again, and the offset has not passed the failure yet
	parked                           // they are ignored until it is assigned again, since another attempt would fail too
	postponed                        // they are ignored until Resume, and nothing has failed
)

// suspension is a partition whose records wait in their topic, because one of them could not be written.
type suspension struct {
	phase   suspensionPhase
	from    int64 // the offset of that record
	subject connectapi.Subject
	isAsked bool // it waits because of Postpone, and not because of a failure
	delays  backoff.Backoff
	retryAt time.Time
}

// isWaiting reports whether the partition's records are ignored. The suspension may be nil.
func (s *suspension) isWaiting() bool {
	return s != nil && s.phase != retrying
}

// ignores reports whether a record of the partition is not passed to the writer. The suspension may be nil. Those before a parked
// one are passed, since a transactional writer gets its batch again after an error.
func (s *suspension) ignores(offset int64) bool {
	return s.isWaiting() && (s.phase != parked || offset >= s.from)
}

// isIsolated reports whether an error suspends a table, and does not end the task.
func (t *Task) isIsolated(err error) bool {
	_, isOfTable := errors.AsType[*Error](err)
	return t.options.IsolatesTables && isOfTable && !mayPass(err)
}

// Abandon is for changes that a writer could not make durable. If the error only suspends their table, the hold is released,
// its records come again later, and Abandon returns nil. The writer then discards them. Otherwise it returns the error.
func (t *Task) Abandon(h *Hold, err error) error {
	if !t.isIsolated(err) {
		return err
	}

	for tp, offset := range h.firstOffsets() {
		t.suspend(tp, offset, err)
	}
	h.Release()
	return nil
}

// Postpone makes the task ignore the records of a partition until [Task.Resume]. They then come again from an offset, which may be
// that of a record which the writer has taken, and no committed offset passes it meanwhile. It is for a writer that is busy with a
// table, or that needs records twice, and so it raises no condition.
func (t *Task) Postpone(tp connectapi.TopicPartition, offset int64) {
	s := t.suspensions[tp]
	if s == nil {
		s = newSuspension()
		t.suspensions[tp] = s
	} else if s.isWaiting() {
		offset = min(offset, s.from)
	}
	s.phase, s.from, s.isAsked = postponed, offset, true
}

// Resume asks for the records of a partition that is postponed. Without that it does nothing.
func (t *Task) Resume(tp connectapi.TopicPartition) {
	if s := t.suspensions[tp]; s != nil && s.phase == postponed {
		s.phase, s.retryAt = waiting, time.Now()
		t.FlushAt(s.retryAt)
	}
}

// Recover says that a partition has got past the record at which it has failed, and ends its condition. A writer only
// needs it if a [Hold] keeps the partition's offset before that record.
func (t *Task) Recover(tp connectapi.TopicPartition) {
	switch s := t.suspensions[tp]; {
	case s == nil:
	case s.phase == retrying:
		t.endSuspension(tp)
	case s.isAsked:
		t.clearCondition(tp, s)
		s.subject, s.delays = connectapi.Subject{}, newSuspension().delays
	}
}

func newSuspension() *suspension {
	return &suspension{delays: backoff.Backoff{First: time.Second, Max: time.Minute}}
}

// SuspendKeyless is for a record that the writer refuses because it has no key. One table without a key must not stop all others of
// its database. So if the record is a change event and would end the task, only its partition waits, with the condition
// [CodeTableSuspended], until the task is restarted.
//
// SuspendKeyless reports whether that is so. [Writer.Write] then takes nothing of the record, and returns nil.
func (t *Task) SuspendKeyless(record *connectapi.Record, cause error) bool {
	withholder, canWithhold := t.Host.(connectapi.Withholder)
	if !canWithhold || !connectapi.EndsAtFailure(t.Host) || !t.Reader.isChangeEvent(record) {
		return false
	}

	origin := record.Original
	tp, subject := origin.TopicPartition(), connectapi.Subject{Topic: origin.Topic}
	withholder.Withhold(origin)
	t.endSuspension(tp)
	t.suspensions[tp] = &suspension{phase: parked, from: origin.Offset, subject: subject}

	t.Status.Set(connectapi.Condition{
		Code:     CodeTableSuspended,
		Subject:  subject,
		Severity: connectapi.SeverityError,
		Message: fmt.Sprintf("partition %d of topic %s waits at offset %d until the connector is reconfigured or restarted, "+
			"while other topics go on: %v", tp.Partition, tp.Topic, origin.Offset, cause),
	})
	return true
}

// suspend makes a partition wait at an offset.
func (t *Task) suspend(tp connectapi.TopicPartition, offset int64, cause error) {
	s := t.suspensions[tp]
	switch {
	case s == nil:
		s = newSuspension()
		t.suspensions[tp] = s
	case s.isWaiting() && s.from <= offset && !s.isAsked:
		return
	case s.isWaiting():
		offset = min(offset, s.from)
	}

	c := connectapi.Condition{
		Code:     CodeTableSuspended,
		Subject:  connectapi.Subject{Topic: tp.Topic},
		Severity: connectapi.SeverityError,
		Message: fmt.Sprintf("partition %d of topic %s waits at offset %d, and is tried again with exponential backoff: %v",
			tp.Partition, tp.Topic, offset, cause),
	}
	if e, isOfTable := errors.AsType[*Error](cause); isOfTable {
		c.Subject.Table, c.Remedy = e.Table, e.Remedy
		if t.options.HidesTopics {
			c.Message = cause.Error()
		}
	}
	if s.subject != c.Subject {
		t.clearCondition(tp, s)
	}

	s.phase, s.from, s.subject, s.retryAt = waiting, offset, c.Subject, time.Now().Add(s.delays.Next())
	s.isAsked = false
	t.Status.Set(c)
	t.FlushAt(s.retryAt)
}

// reviewSuspensions keeps durable offsets from passing suspended records, ends the suspensions that are over, and asks for the
// records of those whose time has come, unless the task is about to give its partitions up.
func (t *Task) reviewSuspensions(durable connectapi.Offsets, isLeaving bool) {
	due := connectapi.Offsets{}
	for tp, s := range t.suspensions {
		offset, isKnown := durable[tp]
		if isKnown && s.isWaiting() {
			durable[tp] = min(offset, s.from)
		}

		switch {
		case s.phase == retrying && offset > s.from:
			t.endSuspension(tp)
		case s.phase != waiting:
		case isLeaving || time.Now().Before(s.retryAt):
			t.FlushAt(s.retryAt)
		default:
			s.phase, due[tp] = seeking, s.from
		}
	}

	if len(due) > 0 {
		t.Host.Seek(due)
	}
}

// resume is called when a partition is assigned. It reports whether that answers a seek of a suspension.
func (t *Task) resume(tp connectapi.TopicPartition, offset int64) bool {
	s := t.suspensions[tp]
	switch {
	case s == nil:
		return false
	case s.phase == parked:
		t.endSuspension(tp)
		return false
	case s.phase == seeking:
		s.phase, t.ledger.next[tp] = retrying, offset
		if s.subject == (connectapi.Subject{}) { // it was only postponed
			t.endSuspension(tp)
		}
	}
	return true // if it has failed again at an earlier record meanwhile, it goes on waiting
}

func (t *Task) endSuspension(tp connectapi.TopicPartition) {
	if s := t.suspensions[tp]; s != nil {
		t.clearCondition(tp, s)
		delete(t.suspensions, tp)
	}
}

// clearCondition clears the condition of a suspension, unless another partition has the same.
func (t *Task) clearCondition(tp connectapi.TopicPartition, s *suspension) {
	for other, o := range t.suspensions {
		if other != tp && o.subject == s.subject {
			return
		}
	}
	if s.subject != (connectapi.Subject{}) {
		t.Status.Clear(CodeTableSuspended, s.subject)
	}
}
