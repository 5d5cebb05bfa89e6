package embedding

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

const (
	// maxPreparedBytes limits the vectors of the records that are prepared together, unless one record has more.
	maxPreparedBytes = 4 << 20

	// The status shows that changes wait after noticeableWait. Their table has failed if the model has for outagePatience.
	noticeableWait, outagePatience = 3 * time.Second, time.Minute
)

// Preparer fills in the vectors of the records that the task of a sink reads. It implements sink.Preparer.
type Preparer struct {
	filler func() (Filler, error)

	mu     sync.Mutex
	waits  map[string]*connectapi.Condition // by topic
	rooms  map[string]*room                 // by the names of the models
	counts tally
}

// NewPreparer returns a preparer that calls filler whenever it has records with vectors.
func NewPreparer(filler func() (Filler, error)) *Preparer {
	return &Preparer{
		filler: filler,
		waits:  map[string]*connectapi.Condition{},
		rooms:  map[string]*room{},
		counts: tally{},
	}
}

// Needs reports whether a record may have rows with vectors.
func (p *Preparer) Needs(value []byte) bool { return streamformat.NeedsVectors(value) }

// Conditions returns what the tables wait for, and what has happened to their texts.
func (p *Preparer) Conditions() (conditions []connectapi.Condition) {
	p.mu.Lock()
	defer p.mu.Unlock()

	for c := range maps.Values(p.waits) {
		conditions = append(conditions, *c)
	}
	slices.SortFunc(conditions, byMessage)
	return append(conditions, p.counts.conditions()...)
}

// record is a record of a table stream with its rows.
type record struct {
	value   []byte
	decoded *streamformat.Record // nil if it stays as it is
	changes []change
}

type change struct {
	streamformat.Change
	row *row // nil for a delete
}

// Prepare returns the first records with their vectors. It takes as many as it can, so that small ones share their requests.
func (p *Preparer) Prepare(ctx context.Context, topic string, values [][]byte) ([][]byte, error) {
	records, rows, d, err := readRecords(values)
	if err == nil && len(rows) > 0 {
		err = p.fill(ctx, topic, d, rows)
	}
	if err != nil {
		return nil, err
	}

	prepared := make([][]byte, len(records))
	for i, r := range records {
		prepared[i] = r.encode()
	}
	return prepared, nil
}

// readRecords reads the first values, up to one that has rows of another definition.
func readRecords(values [][]byte) (records []record, rows []*row, d *tablestream.Definition, err error) {
	for _, value := range values {
		r := record{value: value}
		if !streamformat.NeedsVectors(value) {
			records = append(records, r)
			continue
		}

		if r.decoded, err = streamformat.Decode(value, d); err != nil {
			return nil, nil, nil, err
		}
		if kind := r.decoded.Kind; kind != streamformat.Changes && kind != streamformat.Block { // its data are no rows
			records = append(records, record{value: value})
			continue
		}
		if d != nil && (r.decoded.Definition != d || len(rows)*d.VectorBytes() >= maxPreparedBytes) {
			break
		}

		d = r.decoded.Definition
		for c, err := range r.decoded.All() {
			if err != nil {
				return nil, nil, nil, err
			}

			read := change{Change: *c}
			read.Unavailable = slices.Clone(c.Unavailable)
			if c.Op != streamformat.Delete {
				in := connectapi.NewReader(c.Row)
				if read.row, err = readRow(d, &in); err != nil {
					return nil, nil, nil, err
				}
				rows = append(rows, read.row)
			}
			r.changes = append(r.changes, read)
		}
		records = append(records, r)
	}
	return records, rows, d, nil
}

// encode keeps the bytes of the header and the definition, since they may have members of a later release.
func (r record) encode() []byte {
	if r.decoded == nil {
		return r.value
	}

	value := make([]byte, 0, len(r.value)+len(r.changes)*r.decoded.Definition.VectorBytes())
	value = append(value, r.value[:len(r.value)-len(r.decoded.Data)]...)

	var filled []byte
	for _, c := range r.changes {
		if c.row != nil {
			filled = c.row.append(filled[:0])
			c.Row = filled
		}
		if r.decoded.Kind == streamformat.Block {
			if value = append(value, c.Row...); r.decoded.HasOriginals {
				value = connectapi.AppendBytes(value, c.Originals)
			}
		} else {
			value = streamformat.AppendChange(value, &c.Change)
		}
	}
	return value
}

func (p *Preparer) fill(ctx context.Context, topic string, d *tablestream.Definition, rows []*row) error {
	filler, err := p.filler()
	if err != nil {
		return err
	}

	shown := &connectapi.Condition{Subject: connectapi.Subject{Topic: topic, Table: d.Name.String()}}
	defer func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		if p.waits[topic] == shown {
			delete(p.waits, topic)
		}
	}()

	workedAt := time.Now()
	job := filling{Filler: filler, definition: d, isUrgent: true, watch: func(w modelWait, waited time.Duration) error {
		if !w.IsFailing {
			workedAt = time.Now()
		}
		if waited < noticeableWait {
			return nil
		}

		p.mu.Lock()
		defer p.mu.Unlock()
		shown.Code, shown.Severity = CodeModelWaiting, connectapi.SeverityWarning
		if time.Since(workedAt) > outagePatience {
			shown.Code = CodeModelFailed
		}
		shown.Message, p.waits[topic] = fmt.Sprintf("the changes of table %s wait for %s", d.Name, w), shown
		return nil
	}}

	return p.roomFor(d).fill(ctx, job, rows, func(some []*row) error {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.counts.add(d, some)
		return nil
	})
}
