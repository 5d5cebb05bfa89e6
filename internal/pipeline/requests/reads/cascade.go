package reads

import (
	"context"

	"github.com/penstockio/penstock/connect-api/tablescan"
)

// Cascade describes the rows that foreign keys may have changed without a trace in the log.
type Cascade struct {
	// Links has the foreign key whose rows have or had one of Values, and after it those that the changes may have spread through.
	Links  []Link            `json:"links"`
	Values []tablescan.Tuple `json:"values,omitempty"`

	// Loaded names the targets that have been loaded meanwhile. They may have any part of the changes already.
	Loaded []string `json:"loaded,omitempty"`

	// MayMoveRows is true if the cascade may have given rows other keys or values. If a second cascade has changed those rows
	// again, a target in Loaded may have rows that no other target has ever had. IsOvertaken is true if the source has seen
	// such a second cascade.
	MayMoveRows bool `json:"may_move_rows,omitempty"`
	IsOvertaken bool `json:"overtaken,omitempty"`

	// Loading lists, by topic, the targets that are loading a table. It is only set with MayMoveRows. The source offers a
	// verification of those tables when the loads have ended, so the repair need not wait for them.
	Loading map[string]string `json:"loading,omitempty"`

	// Unchecked is that of the last [Outcome], if nothing was added to the cascade since. No other target needs a comparison then.
	Unchecked []string `json:"unchecked,omitempty"`
}

// Link is a foreign key that changes rows.
type Link struct {
	// Topic is that of the table whose rows it changes. It is empty if those can't be found by Columns.
	Topic   string   `json:"topic,omitempty"`
	Columns []string `json:"columns,omitempty"`

	ParentColumns []string `json:"parent_columns,omitempty"` // in the table of a link that has this one in Next
	IgnoresCase   bool     `json:"ignores_case,omitempty"`   // see [tablescan.Match]

	Next  []int    `json:"next,omitempty"`  // indexes of the links that refer to its table
	Whole []string `json:"whole,omitempty"` // the topics of the tables in which any row may have changed

	// Shortcuts lead to rows below its table that have some of its values themselves. An update gives the rows in between
	// keys that a target may never have had, so those can't lead there.
	Shortcuts []Shortcut `json:"shortcuts,omitempty"`
}

// Shortcut is a way from the values of one link to those of another.
type Shortcut struct {
	Link  int   `json:"link"`
	Texts []int `json:"texts"` // the indexes of those that it takes from each value
}

// Outcome is the result of repairing a [Cascade].
type Outcome struct {
	Failure string   `json:"failure,omitempty"` // why it has to be tried again
	Missed  []string `json:"missed,omitempty"`  // the topics of the tables for which no target has current rows

	// Unchecked is set with a Failure that concerns only these targets of Loaded. All other targets were repaired.
	Unchecked []string `json:"unchecked,omitempty"`

	// Reloads has, by topic, the targets that only a load can repair, since no other target shows what they lack.
	Reloads map[string][]string `json:"reloads,omitempty"`

	// RestMillis is how long the next cascade into the same table should wait unless somebody awaits it, because its repair would
	// cause commits that a target has to pay for.
	RestMillis int64 `json:"rest_ms,omitempty"`

	// IsEverywhere is true once the worker has waited for all running targets to commit the repairs.
	IsEverywhere bool `json:"everywhere,omitempty"`
}

// NextCascade waits until a source has a cascade. The session needs no table. The source offers the cascade again if the session
// ends before EndCascade.
func (c Client) NextCascade(ctx context.Context) (*Cascade, error) {
	for {
		if result, err := c.do(ctx, Request{Op: OpNextCascade}, nil); result.Cascade != nil || err != nil {
			return result.Cascade, err
		}
	}
}

// EndCascade reports the outcome of the session's cascade. If somebody waits for that, and the outcome is not everywhere, it
// returns false and has no effect.
func (c Client) EndCascade(ctx context.Context, o Outcome) (hasEnded bool, _ error) {
	result, err := c.do(ctx, Request{Op: OpEndCascade, Outcome: o}, nil)
	return !result.IsAwaited, err
}

// AwaitCascades returns when a source has sent the repairs for all cascades into the session's table that are committed by now.
func (c Client) AwaitCascades(ctx context.Context) error {
	_, err := c.do(ctx, Request{Op: OpAwaitCascades}, nil)
	return err
}
