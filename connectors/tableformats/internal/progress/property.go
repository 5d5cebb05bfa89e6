package progress

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/tableformats/internal/settings"
	"github.com/penstockio/penstock/connectors/tableformats/internal/tables"
)

const version = 1

// Encode returns the progress as the value of a property.
func (p *Progress) Encode() string {
	encoded, _ := json.Marshal(p) // can't fail for these types
	return string(encoded)
}

// PropertyName returns the name of one of a connector's properties for a branch.
func PropertyName(kind, connector, branch string) string {
	if branch != "main" {
		connector += "/" + branch // the name of a connector has no slash
	}
	return "penstock." + kind + "." + connector
}

// Read returns what a connector has committed to a table.
func Read(t *tables.Table, s *settings.Settings) (*Progress, error) {
	p, err := ReadOwn(t, s)
	if err != nil {
		return nil, err
	}

	for name, text := range t.Properties() {
		rest, isProgress := strings.CutPrefix(name, tables.OffsetsPrefix)
		connector, _, _ := strings.Cut(rest, "/")
		if !isProgress || connector == s.Connector || name != PropertyName("offsets", connector, t.Branch) {
			continue
		}

		if other, err := parse(t, name, text); err == nil { // its own connector reports damage
			p.topicsOfOthers = slices.AppendSeq(p.topicsOfOthers, maps.Keys(other.Topics))
		}
	}
	return p, nil
}

// ReadOwn is like Read, but leaves out the topics of other connectors.
func ReadOwn(t *tables.Table, s *settings.Settings) (*Progress, error) {
	name := PropertyName("offsets", s.Connector, t.Branch)
	p, err := parse(t, name, t.Properties()[name])
	if err != nil || t.Properties()[name] == "" || t.HasAncestor(p.Snapshot) {
		return p, err
	}

	var inAncestor string // the newest
	ancestors := t.Ancestors()
	for _, snapshot := range ancestors {
		if snapshot.Summary != nil && inAncestor == "" {
			inAncestor = snapshot.Summary.Properties[name]
		}
	}

	if inAncestor == t.Properties()[name] { // a later snapshot has repeated it
		return p, nil
	}

	// If the snapshot has expired as an ancestor, those of earlier commits are gone too, and the head is newer.
	stored := t.SnapshotByID(p.Snapshot)
	isHeadOlder := t.Head() != nil && t.Head().SequenceNumber < p.Sequence
	if stored == nil && inAncestor == "" && !isHeadOlder && !t.HasBypassed(p.Snapshot, p.Sequence) {
		return p, nil
	}
	// It may be an ancestor behind others that have expired, if a tag keeps it.
	if stored != nil && len(ancestors) > 0 && ancestors[len(ancestors)-1].SequenceNumber > stored.SequenceNumber {
		return p, nil
	}

	if s.OnRollback == "fail" {
		return nil, RollbackError(t.Name, p)
	}
	if p, err = parse(t, name, inAncestor); err == nil {
		p.IsRolledBack = true
	}
	return p, err
}

// RollbackError returns the error for a table that no longer has the records of an earlier progress.
func RollbackError(table string, lost *Progress) error {
	offsets, _ := json.Marshal(lost.Topics) // can't fail for this type
	return connectapi.ConfigErrorf("iceberg.tables.on-rollback",
		"table %s was rolled back or restored, and has lost the records up to %s. "+
			"To get them back: stop the connector, reset its offsets, set iceberg.tables.on-rollback=continue, and resume; "+
			"records that the table still has are left out. To go on without them, only set that key. "+
			"Remove it once the table has had a commit", table, offsets)
}

func parse(t *tables.Table, name, text string) (*Progress, error) {
	p := &Progress{
		Version:     version,
		Topics:      map[string]map[int32]Mark{},
		Keys:        map[string]TurningPoint{},
		Truncations: map[string]TurningPoint{},
		StrayKeys:   map[string]bool{},
	}
	if text == "" {
		return p, nil
	}

	err := json.Unmarshal([]byte(text), p)
	if err != nil || p.Version != version || p.Topics == nil || p.Keys == nil || p.Truncations == nil || p.StrayKeys == nil {
		return nil, fmt.Errorf("the property %s of table %s is %.200q, which is %w: it is damaged, or from a later version "+
			"of the connector. Without it, records that are read again would be written again",
			name, t.Name, text, tables.ErrUnsupported)
	}
	return p, nil
}
