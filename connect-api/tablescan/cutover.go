package tablescan

import (
	"context"
	"encoding/json"
	"errors"

	"github.com/penstockio/penstock/connect-api/tablestream"
)

// These are the operations of a cutover, besides [OpSequences]. Their sessions need no table. Each can be repeated.
const (
	OpActivity     Op = "activity"      // of a source's task
	OpValidate     Op = "validate"      // of a sink
	OpSetSequences Op = "set-sequences" // of a sink
	OpAddDeferred  Op = "add-deferred"  // of a sink
	OpHandOver     Op = "hand-over"     // of a sink
)

// Activity shows whether somebody writes to the tables of a source. Two are equal if no change was committed in between, and the
// source's task was not restarted.
type Activity struct {
	Task      int64            `json:"task"` // tells the task from earlier ones
	Changes   int64            `json:"changes"`
	LastTable tablestream.Name `json:"last_table,omitzero"` // that has had a change
	Schema    uint64           `json:"schema"`              // a hash of all tables' names, columns, indexes and constraints

	// OpenTable is a table that a transaction has written which is still open, if the database shows that.
	OpenTable tablestream.Name `json:"open_table,omitzero"`
}

// SchemaGap is something of the source's schema that a table in a target lacks.
type SchemaGap struct {
	Table tablestream.Name `json:"table"`
	tablestream.Omission

	// IsRefused says that the target could have the object, but that its server has refused it, as for lack of a privilege.
	IsRefused bool `json:"refused,omitempty"`
}

// IsCutoverRequest reports whether a request is one that a cutover sends to a source.
func IsCutoverRequest(request []byte) bool {
	var r struct{ Op Op }
	return json.Unmarshal(request, &r) == nil && (r.Op == OpActivity || r.Op == OpSequences)
}

// Activity returns the activity of a source, when that has sent all that is committed by now.
func (c Client) Activity(ctx context.Context) (Activity, error) {
	result, err := c.do(ctx, Request{Op: OpActivity}, nil)
	if err == nil && result.Activity == nil {
		err = errors.New("the plugin has not reported its activity")
	}
	if err != nil {
		return Activity{}, err
	}
	return *result.Activity, nil
}

// Validate makes a sink check all rows against its constraints. It returns what the tables would lack after the cutover.
func (c Client) Validate(ctx context.Context) ([]SchemaGap, error) {
	result, err := c.do(ctx, Request{Op: OpValidate}, nil)
	return result.Gaps, err
}

// AddDeferred makes a sink create the constraints that would have been in the way of changes. Its tasks must have ended for good.
// It returns those that the target has refused.
func (c Client) AddDeferred(ctx context.Context) ([]SchemaGap, error) {
	result, err := c.do(ctx, Request{Op: OpAddDeferred}, nil)
	return result.Gaps, err
}

// SetSequences gives the sequences in a sink's target the values of [Client.Sequences].
func (c Client) SetSequences(ctx context.Context, values []Sequence) error {
	_, err := c.do(ctx, Request{Op: OpSetSequences, Sequences: values}, nil)
	return err
}

// HandOver makes a sink remove its own tables and columns from its target. Its tasks must have ended for good.
func (c Client) HandOver(ctx context.Context) error {
	_, err := c.do(ctx, Request{Op: OpHandOver}, nil)
	return err
}
