package reads

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/requests"
)

// Client makes the requests of a session. It is not safe for concurrent use. After an error that is no [tablescan.Problem], it can only be
// closed.
type Client struct {
	connectapi.Scanner

	// AvoidsLookups makes each match read all rows. It is for a database that has not found a row which it has.
	AvoidsLookups bool
}

func (c Client) do(ctx context.Context, r Request, read func(*connectapi.Reader) error) (result Result, err error) {
	r.AvoidsLookups = c.AvoidsLookups
	request, err := requests.EncodeRequest(requests.Reads, r)
	if err != nil {
		return result, err
	}

	response, err := c.Scan(ctx, request, func(data []byte) error {
		if read == nil {
			return errors.New("the plugin has sent rows that were not asked for")
		}
		in := connectapi.NewReader(data) // as a variable of the loop, it would be allocated for each row
		for in.Len() > 0 {
			if err := read(&in); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return result, err
	}

	if err := json.Unmarshal(response, &result); err != nil {
		return result, fmt.Errorf("reading the plugin's response: %w", err)
	}
	if result.Problem != nil {
		return result, result.Problem
	}
	return result, nil
}

// OpenSource begins a session with a source. It returns the table's present definition, and its masked columns. Later requests
// fail with ErrChanged once the table has another definition.
func (c Client) OpenSource(ctx context.Context, topic string) (d *tablestream.Definition, masked []string, err error) {
	result, err := c.Open(ctx, topic, nil)
	return result.Definition, result.Masked, err
}

// OpenTarget begins a session with a sink, and returns the values that its columns can't hold. It fails with ErrChanged unless
// the replica has the definition. It may be repeated.
func (c Client) OpenTarget(ctx context.Context, topic string, d *tablestream.Definition) ([]table.Limits, error) {
	result, err := c.Open(ctx, topic, d)
	return result.Limits, err
}

// Open is like OpenTarget, or without a definition like OpenSource. It returns the whole result.
func (c Client) Open(ctx context.Context, topic string, d *tablestream.Definition) (Result, error) {
	result, err := c.do(ctx, Request{Op: OpOpen, Topic: topic, Definition: d}, nil)
	switch {
	case err != nil:
		return Result{}, err
	case d != nil:
		return result, nil
	case result.Definition == nil:
		return Result{}, errors.New("the plugin has not described the table")
	}
	return result, result.Definition.Seal()
}

// Limit makes a source replace values as a target does, before it makes their texts.
func (c Client) Limit(ctx context.Context, limits []table.Limits) error {
	_, err := c.do(ctx, Request{Op: OpLimit, Limits: limits}, nil)
	return err
}

// Digests calls each with the key and the hash of all rows, in any order. The key is valid during the call. The rows need not
// be those of one moment.
func (c Client) Digests(ctx context.Context, rowsPerSecond int, each func(key []byte, hash uint64) error) error {
	_, err := c.DigestsWithExceptions(ctx, rowsPerSecond, each)
	return err
}

// DigestsWithExceptions is like Digests. It also returns what the digests of a source do not cover.
func (c Client) DigestsWithExceptions(
	ctx context.Context, rowsPerSecond int, each func(key []byte, hash uint64) error,
) ([]tablescan.Exception, error) {
	return c.DigestsIn(ctx, tablescan.AllRows(), rowsPerSecond, each)
}

// Rows calls each with the rows of a query, in any order. Its match must not have a tuple twice. Those of a source have all
// changes that it has sent.
func (c Client) Rows(ctx context.Context, q Query, each func(key, row tablescan.Tuple) error) error {
	request := func(where *tablescan.Match) error {
		part := q
		part.Where = where
		_, err := c.do(ctx, Request{Op: OpRows, Query: part}, func(in *connectapi.Reader) error {
			key, row := in.Bytes(), in.Bytes()
			if in.Err() != nil {
				return in.Err()
			}
			return each(tablescan.Tuple(key), tablescan.Tuple(row))
		})
		return err
	}
	if q.Where == nil {
		return request(nil)
	}

	for values := range slices.Chunk(q.Where.Values, MaxValues) {
		if err := request(&tablescan.Match{Columns: q.Where.Columns, Values: values, IgnoresCase: q.Where.IgnoresCase}); err != nil {
			return err
		}
	}
	return nil
}

// Watch makes a source note the keys whose changes it sends from now on, and forget earlier ones.
func (c Client) Watch(ctx context.Context) error {
	_, err := c.do(ctx, Request{Op: OpWatch}, nil)
	return err
}

// Changed returns those of some keys of which a source may have sent changes since Watch.
func (c Client) Changed(ctx context.Context, keys []tablescan.Tuple) (map[tablescan.Tuple]bool, error) {
	changed := map[tablescan.Tuple]bool{}
	for some := range slices.Chunk(keys, MaxValues) {
		result, err := c.do(ctx, Request{Op: OpChanged, Keys: some}, nil)
		if err != nil {
			return nil, err
		}
		for _, i := range result.Changed {
			if i < 0 || i >= len(some) {
				return nil, fmt.Errorf("the plugin has named key %d of %d", i, len(some))
			}
			changed[some[i]] = true
		}
	}
	return changed, nil
}

// Barrier makes a source send a barrier for the table alone, after all changes that are committed by now. It returns its number,
// which is at least lowest.
func (c Client) Barrier(ctx context.Context, lowest int64) (int64, error) {
	result, err := c.do(ctx, Request{Op: OpBarrier, Barrier: lowest}, nil)
	return result.Barrier, err
}

// Load makes a source resync the table in some targets, or without any in all. A later barrier follows the load.
func (c Client) Load(ctx context.Context, targets []string, reason string) error {
	_, err := c.do(ctx, Request{Op: OpLoad, Targets: targets, Reason: reason}, nil)
	return err
}

// ErrTooManyRows means that a repair by columns concerns so many rows that the table should be resynced instead.
var ErrTooManyRows = errors.New("too many rows match for a repair")

// Repair makes a source read the rows that match again, and send them to all targets. For a match by the key, it sends a delete
// for each key without a row. It leaves out the keys of which it sends changes meanwhile. When it returns, the records precede
// all later barriers and offsets of the task. They are lost if the task is killed, which ends the session.
func (c Client) Repair(ctx context.Context, m tablescan.Match) error {
	const maxKeys = 1_000_000
	keys := m.Values
	if len(m.Columns) > 0 {
		keys = nil
		err := c.Rows(ctx, Query{Where: &m}, func(key, _ tablescan.Tuple) error {
			if keys = append(keys, key); len(keys) > maxKeys {
				return ErrTooManyRows
			}
			return nil
		})
		if err != nil {
			return err
		}
	}

	for some := range slices.Chunk(keys, MaxValues) {
		if _, err := c.do(ctx, Request{Op: OpRepair, Keys: some}, nil); err != nil {
			return err
		}
	}
	return nil
}

// Committed tells a source which barrier all targets have committed, for each of some topics. It needs that to send the documents
// of a large fan-out no faster than they are written. The session needs no table.
func (c Client) Committed(ctx context.Context, barriers map[string]int64) error {
	_, err := c.do(ctx, Request{Op: OpCommitted, Barriers: barriers}, nil)
	return err
}
