package delta

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/penstockio/penstock/connectors/tableformats/internal/logtables"
)

// stateFormat is that of the states that the sink writes. A state without a format has the first one.
const stateFormat = 2

// maxStateBytes is the longest string that Spark reads in a commit. Only a state of the first format can be longer. It makes the
// table unreadable for Spark until a checkpoint stands for its commit.
const maxStateBytes = 20_000_000

// state is a replica as a table property or a domain stores it. docs/internals/formats/delta-hudi.md describes it.
type state struct {
	Format int `json:"format,omitempty"`

	// Replica.Staged is only set in the first format, in which the state itself lists the staged files.
	logtables.Replica

	Staging *staging `json:"staging,omitempty"`
}

// staging describes a staging table.
type staging struct {
	Columns logtables.Columns `json:"columns"`
	Key     []string          `json:"key,omitempty"`
	Lists   []string          `json:"lists,omitempty"` // the names of its file lists, oldest first
}

// stateOf returns the state for a replica whose staged files are in some lists.
func stateOf(r logtables.Replica, lists fileLists) state {
	s := state{Format: stateFormat, Replica: r}
	if r.Staged != nil {
		s.Staged, s.Staging = nil, &staging{Columns: r.Staged.Columns, Key: r.Staged.Key, Lists: lists.names()}
	}
	return s
}

// stateText returns the JSON of the state in an action, or "".
func (a *action) stateText() string {
	switch {
	case a.Metadata != nil:
		return a.Metadata.Configuration[replicaProperty]
	case a.Domain != nil && a.Domain.Name == replicaProperty:
		return a.Domain.Configuration
	}
	return ""
}

// parseState returns the state of the snapshot, or nil if no pipeline has written the table.
func (s *snapshot) parseState() (parsed *state, _ error) {
	if d := s.domains[replicaProperty]; d != nil {
		if err := json.Unmarshal([]byte(d.Configuration), &parsed); err != nil {
			return nil, fmt.Errorf("its domain %s is not valid: %w. Drop the table", d.Name, err)
		}
	} else if err := s.metadata.decode(replicaProperty, &parsed); err != nil {
		return nil, err
	}

	if parsed != nil && parsed.Format > stateFormat {
		return nil, errors.New("a later version of the sink has written it. Upgrade the plugin")
	}
	return parsed, nil
}

// readReplica returns the replica of the snapshot, or nil, and sets l.lists.
//
// If a list of the staged files is lost, the replica has no staging table, so that the pipeline begins its resync again. That
// happens after a RESTORE to a version in the middle of a resync.
func (l *tableLog) readReplica(ctx context.Context) (*logtables.Replica, error) {
	s, err := l.parseState()
	if err != nil {
		return nil, err
	}
	if s == nil {
		l.lists = nil
		return nil, nil
	}

	var names []string
	if s.Staging != nil {
		names = s.Staging.Lists
	}
	isComplete, err := l.readLists(ctx, names)
	if err != nil {
		return nil, err
	}

	if s.Staging != nil && isComplete {
		s.Staged = &logtables.Contents{Columns: s.Staging.Columns, Key: s.Staging.Key, Files: l.lists.files()}
	}
	return &s.Replica, nil
}
