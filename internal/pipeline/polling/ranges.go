package polling

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"

	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/sourcedb"
)

// rangeDetails is what the readers of a load need to know about a table.
type rangeDetails struct {
	Object   Object `json:"object"`
	Snapshot string `json:"snapshot,omitempty"`
}

// DescribeRanges implements [sourcedb.RangeStream].
func (t *task) DescribeRanges(id sourcedb.TableID, _ uint32) (json.RawMessage, error) {
	if t.catalog.tables[id] == nil {
		return nil, sourcedb.ErrNotReady
	}
	if err := t.markBeforeLoad(t.catalog.tables[id]); err != nil {
		return nil, err
	}
	return json.Marshal(rangeDetails{t.catalog.tables[id].Object, t.conn.snapshot})
}

// HasPassed implements [sourcedb.RangeStream]. Without a log, the task can learn no more about a table than its readers.
func (*task) HasPassed(sourcedb.Place) bool { return true }

// misfitDetail is the Detail of a [sourcedb.RangeError].
type misfitDetail struct {
	Object  Object   `json:"object"`
	Columns []string `json:"columns"`
}

// ForRanges returns the error as a scan has to return it, so that it reaches the task from the process of a range's reader.
func (e *MisfitError) ForRanges(o Object) error {
	detail, _ := json.Marshal(misfitDetail{Object{ID: o.ID, Misfits: o.Misfits}, e.Columns}) // texts and numbers always can be
	return &sourcedb.RangeError{Err: e, Detail: detail}
}

// NoteRangeError implements [sourcedb.RangeStream].
func (t *task) NoteRangeError(detail []byte) bool {
	var d misfitDetail
	if json.Unmarshal(detail, &d) != nil || t.catalog.tables[d.Object.ID] == nil {
		return false
	}

	p := t.catalog.tables[d.Object.ID]
	if !maps.Equal(p.Misfits, d.Object.Misfits) { // another reader was first
		return true
	}
	t.replicator.MarkUnknown(p.ID, 0)
	t.catalog.isOutdated = true
	return p.widen(d.Columns)
}

// rangeSession is the [sourcedb.RangeSession]. It connects when it learns whether there is a snapshot.
type rangeSession struct {
	system  *System
	ctx     context.Context
	status  *cdc.Status
	session Session
	place   sourcedb.Place
}

func (s *System) openRanges(ctx context.Context, status *cdc.Status) (sourcedb.RangeSession, error) {
	return &rangeSession{system: s, ctx: ctx, status: status}, nil
}

// connectFor opens the session unless it is open, and returns the object of a table.
func (s *rangeSession) connectFor(t sourcedb.RangeTable) (none Object, _ error) {
	var d rangeDetails
	if err := json.Unmarshal(t.Details, &d); err != nil {
		return none, fmt.Errorf("reading the description of table %s: %w", t.ID, err)
	}
	if s.place = t.Place; s.session == nil {
		session, err := s.system.connectReader(s.ctx, s.status, d.Snapshot)
		if err != nil {
			return none, err
		}
		s.session = session
	}
	return d.Object, nil
}

func (s *rangeSession) Open(ctx context.Context, t sourcedb.RangeTable) (none sourcedb.RangeScan, _ error) {
	o, err := s.connectFor(t)
	if err != nil {
		return none, err
	}

	opened, err := describeAs(ctx, s.session, o, noteOf(t.Version).Shape)
	if err != nil {
		return none, err
	}
	return opened.RangeScan, nil
}

func (s *rangeSession) Begin(ctx context.Context, scan sourcedb.RangeScan) (sourcedb.Place, error) {
	return s.place, s.session.Begin(ctx, scan.Scan)
}

func (s *rangeSession) BeginExact(ctx context.Context, opened []sourcedb.RangeScan) (sourcedb.Place, error) {
	var scans []sourcedb.Scan
	for _, o := range opened {
		scans = append(scans, o.Scan)
	}
	return s.place, s.session.Begin(ctx, scans...)
}

func (s *rangeSession) End() error                          { return s.session.End() }
func (s *rangeSession) Classify(err error) sourcedb.Failure { return s.system.Classify(err) }

func (s *rangeSession) Close() {
	if s.session != nil {
		s.session.Close()
	}
}
