package searchtarget

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"time"

	"github.com/elastic/go-elasticsearch/v8/esapi"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/cluster"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/mapping"
	"github.com/penstockio/penstock/internal/wait"
)

// StateIndex has the state of each table, in a document whose id is its name.
const StateIndex = "penstock" + infix + "states"

// stateVersion is the version of the format in docs/internals/formats/replica-state.md. Version 1 has the same members.
const stateVersion = 2

// record is a document of the StateIndex.
type record struct {
	Version    int             `json:"version"`
	Revision   int64           `json:"revision"`
	IsAdopting bool            `json:"adopting,omitempty"` // the name still stands for an index of somebody else
	State      json.RawMessage `json:"state"`
}

// slot is a record as it was read. It can only be written if nobody has done so since.
type slot struct {
	Record      record `json:"_source"`
	SeqNo       *int   `json:"_seq_no"` // nil if there is no record
	PrimaryTerm *int   `json:"_primary_term"`

	table      string
	lacksIndex bool
}

func (t *Target) readSlot(ctx context.Context, table string) (*slot, error) {
	s := &slot{table: table}
	switch err := t.getState(ctx, s); {
	case errors.Is(err, errNoIndex):
		s.lacksIndex = true
	case errors.Is(err, errNotFound):
	case err != nil:
		return nil, err
	case s.Record.Version < 1 || s.Record.Version > stateVersion:
		return nil, fmt.Errorf("the state of %s in index %s has version %d, and this plugin reads up to %d. Upgrade the plugin",
			table, StateIndex, s.Record.Version, stateVersion)
	}
	return s, nil
}

// getState reads the record of a slot. While one table creates the StateIndex, the server responds to the others with 503 until
// the index has its shard. That is no outage, and must not make a load go on without this target, so it is waited for.
func (t *Target) getState(ctx context.Context, s *slot) error {
	const patience = 5 * time.Second
	request := esapi.GetRequest{Index: StateIndex, DocumentID: url.PathEscape(s.table)}
	pauses, began := wait.Backoff{First: 20 * time.Millisecond, Max: 250 * time.Millisecond}, time.Now()
	for {
		err := t.call(ctx, "reading the state of "+s.table, request, s)
		if _, isStarting := errors.AsType[noShardError](err); !isStarting || time.Since(began) > patience {
			return err
		}
		if !wait.Sleep(ctx, pauses.Next()) {
			return err
		}
	}
}

// inspect returns the indices of a table, and its slot. That has no state if somebody has put an index in the place of ours.
func (t *Target) inspect(ctx context.Context, table string) (indices, *slot, error) {
	found, err := t.resolve(ctx, table)
	if err != nil {
		return nil, nil, err
	}

	s, err := t.readSlot(ctx, table)
	if err == nil && found.areForeign() && !s.Record.IsAdopting {
		s.Record = record{}
	}
	return found, s, err
}

// claim returns the slot of a table, or ErrConflict unless it has the state before next.
func (t *Target) claim(ctx context.Context, table string, next replica.State) (s *slot, err error) {
	if next.Revision == 1 {
		_, s, err = t.inspect(ctx, table)
	} else {
		s, err = t.readSlot(ctx, table)
	}

	if err == nil && s.Record.Revision != next.Revision-1 {
		return nil, replica.ErrConflict
	}
	return s, err
}

// store writes a state into a slot.
func (t *Target) store(ctx context.Context, s *slot, state replica.State) error {
	if s.lacksIndex {
		definition := cluster.Index{Mappings: mapping.Mapping{"enabled": false}, Settings: newSettings()}
		definition.Settings[hiddenSetting] = true
		if err := t.createIndex(ctx, StateIndex, definition); err != nil && !errors.Is(err, errExists) {
			return err
		}
	}

	next := record{Version: stateVersion, Revision: state.Revision, IsAdopting: s.Record.IsAdopting, State: state.Data}
	request := esapi.IndexRequest{
		Index:         StateIndex,
		DocumentID:    url.PathEscape(s.table),
		Body:          cluster.JSONBody(next),
		IfSeqNo:       s.SeqNo,
		IfPrimaryTerm: s.PrimaryTerm,
	}
	if s.SeqNo == nil {
		request.OpType = "create"
	}
	return t.call(ctx, "storing the state of "+s.table, request, s) // the slot can then be written again
}

// remove deletes the record in a slot.
func (t *Target) remove(ctx context.Context, s *slot) error {
	return t.call(ctx, "removing the state of "+s.table, esapi.DeleteRequest{
		Index:         StateIndex,
		DocumentID:    url.PathEscape(s.table),
		IfSeqNo:       s.SeqNo,
		IfPrimaryTerm: s.PrimaryTerm,
	}, nil)
}
