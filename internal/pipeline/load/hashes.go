package load

import (
	"context"
	"encoding/json"
	"errors"
	"time"

	"github.com/penstockio/penstock/connect-api/tablestream"
)

// A polled source has no log whose changes could be replayed after a load. It finds changes by the hashes of the rows
// that the targets have. A second read would miss a row that came and went in between, so a reader hashes the very rows
// that it sends. Its copier passes the hashes to the source's task, and takes no further message until they are stored.

// opHashes goes from a reader to its copier, and from there to the scheduler. Its entries take the place of rows.
const opHashes op = "hashes"

// maxHashBytes is the size at which entries are sent although their piece is not full.
const maxHashBytes = 256 << 10

// Hashes describes some rows of one source table in a range. Only the source understands its summary and its entries.
type Hashes struct {
	Table   tablestream.Name `json:"table"`
	IsLast  bool             `json:"last,omitempty"` // the read has had all rows of the range
	Summary json.RawMessage  `json:"summary,omitempty"`
	Entries []byte           `json:"-"`

	Lease int64 `json:"lease,omitempty"` // the copier adds it

	// The scheduler adds these.
	Generation int64    `json:"-"`
	Range      int64    `json:"-"`
	Targets    []string `json:"-"`
}

// HashFunc stores hashes durably. It is called concurrently. If ctx ends while it waits for its turn, it returns the
// error of ctx, and is called again.
type HashFunc func(ctx context.Context, h Hashes) error

// StoreHashesWith sets the function that gets the hashes of all ranges. It is called before [Dispatcher.Serve].
func (d *Dispatcher) StoreHashesWith(store HashFunc) { d.storeHashes = store }

// TargetsOf returns the targets that keep a table. It reports false if no worker has named the targets yet.
func (s *Scheduler) TargetsOf(name tablestream.Name) (targets []string, areKnown bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.workers.settings.targetsAmong(nil, &table{name: name}), s.workers.settings.Targets != nil
}

// AddHash is called after an entry was appended to the output's Hashes, and before its row is added.
func (o *Output) AddHash() error {
	if len(o.Hashes.Entries) < maxHashBytes {
		return nil
	}
	return o.sendHashes()
}

// EndHashes follows the last row of a source table.
func (o *Output) EndHashes(table tablestream.Name, summary json.RawMessage) error {
	o.Hashes.Table, o.Hashes.IsLast, o.Hashes.Summary = table, true, summary
	return o.sendHashes()
}

func (o *Output) sendHashes() error {
	h := o.Hashes
	if len(h.Entries) == 0 && !h.IsLast {
		return nil
	}
	o.Hashes = Hashes{Table: h.Table, Entries: h.Entries[:0]}

	began := time.Now()
	defer func() { o.waited += time.Since(began) }()
	return o.send(append(encode(nil, opHashes, h), h.Entries...))
}

// passHashes returns when the source's task has stored the hashes in a message (I7).
func (c *copier) passHashes(j *job, m message) error {
	h := Hashes{Lease: j.Lease}
	if err := json.Unmarshal(m.body, &h); err != nil {
		return err
	}

	// Complete reads are compared by the numbers of their ranges, and only a cleared range keeps its number (I2).
	if h.IsLast {
		if <-j.cleared; j.refusal != nil {
			return nil // the writer reports it
		}
	}

	request := append(encode(nil, opHashes, h), m.rows...)
	for j.ctx.Err() == nil {
		var v verdict
		response, err := c.Scheduler(j.ctx, request)
		if err == nil {
			err = json.Unmarshal(response, &v)
		}
		if err != nil || v.IsCleared {
			return err
		}
		if v.Failure != nil { // the lease is lost
			j.cancel()
		}
	}
	return j.ctx.Err()
}

// takeHashes responds to opHashes. The caller holds the lock.
func (d *Dispatcher) takeHashes(ctx context.Context, h Hashes, entries []byte) (_ verdict, err error) {
	le := d.leases.byID[h.Lease]
	if le == nil || le.isRevoked || le.isReturned || d.storeHashes == nil {
		return verdict{Failure: Fail(Released, errRevoked)}, nil
	}

	l := le.load
	h.Entries, h.Generation, h.Targets, h.Range = entries, l.Generation, l.Targets, l.SplitRanges
	if le.open != nil {
		h.Range = le.open.Number
	}

	ctx, cancel := context.WithTimeout(ctx, callPatience)
	defer cancel()
	if d.mu.unlocked(func() { err = d.storeHashes(ctx, h) }); errors.Is(err, context.DeadlineExceeded) {
		return verdict{}, nil
	}
	return verdict{IsCleared: err == nil}, err
}
