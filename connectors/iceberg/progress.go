package iceberg

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/iceberg/internal/journal"
	"github.com/penstockio/penstock/connectors/iceberg/internal/tables"
)

// position is the offset up to which a topic partition was read, in one history of the topic.
type position struct {
	Next    int64  `json:"next"` // the offset after the last record
	History string `json:"history,omitempty"`
}

// covers reports whether a record was read before this position.
func (p position) covers(offset int64, history string) bool {
	return offset < p.Next && history == p.History
}

// maxEarlierHistories is how many former histories of a partition a table remembers.
const maxEarlierHistories = 8

// mark is the position up to which a table has the records of a topic partition.
type mark struct {
	position
	Earlier []position `json:"earlier,omitempty"` // of former histories, whose records the partition may still have
}

// progress says which records a table has. It is a property of the table, and is also in the summary of each snapshot.
// docs/formats/iceberg.md describes it.
type progress struct {
	Version  int                       `json:"version"`
	Snapshot int64                     `json:"snapshot"`           // that has stored it
	Sequence int64                     `json:"sequence,omitempty"` // the sequence number of that snapshot
	Topics   map[string]map[int32]mark `json:"topics"`

	// These are by topic:
	Keys        map[string]turningPoint `json:"keys,omitempty"`
	Truncations map[string]turningPoint `json:"truncations,omitempty"`
	StrayKeys   map[string]bool         `json:"strayKeys,omitempty"` // see checkKey

	Journal journal.Link `json:"journal,omitzero"`

	isRolledBack   bool     // the table had more, and iceberg.tables.on-rollback is continue
	topicsOfOthers []string // from which other connectors have written into the table
}

const progressVersion = 1

func (p *progress) of(tp connectapi.TopicPartition) position {
	return p.Topics[tp.Topic][tp.Partition].position
}

// covers reports whether the table has a record.
func (p *progress) covers(tp connectapi.TopicPartition, offset int64, history string) bool {
	m := p.Topics[tp.Topic][tp.Partition]
	if m.History == history || slices.ContainsFunc(m.Earlier, func(e position) bool { return e.History == history }) {
		return m.covers(offset, history) || slices.ContainsFunc(m.Earlier, func(e position) bool { return e.covers(offset, history) })
	}

	// The table has begun after a restore of the topic, so it has passed over the records from before that.
	isPassed := func(e position) bool { return offset < e.Next && connectapi.IsEarlierHistory(history, e.History) }
	return isPassed(m.position) || slices.ContainsFunc(m.Earlier, isPassed)
}

// allTopics returns the topics of which the table has records, whichever connector has written them.
func (p *progress) allTopics() []string {
	return slices.AppendSeq(slices.Clone(p.topicsOfOthers), maps.Keys(p.Topics))
}

// hasOtherTopicThan reports whether the table has records from another topic.
func (p *progress) hasOtherTopicThan(topic string) bool {
	return slices.ContainsFunc(p.allTopics(), func(other string) bool { return other != topic })
}

// hasOtherThan reports whether the table has records from another topic or partition.
func (p *progress) hasOtherThan(tp connectapi.TopicPartition) bool {
	for partition := range p.Topics[tp.Topic] {
		if partition != tp.Partition {
			return true
		}
	}
	return p.hasOtherTopicThan(tp.Topic)
}

func (p *progress) set(tp connectapi.TopicPartition, to position) {
	if p.Topics[tp.Topic] == nil {
		p.Topics[tp.Topic] = map[int32]mark{}
	}

	m, exists := p.Topics[tp.Topic][tp.Partition]
	if exists && m.History != to.History {
		m.Earlier = append(m.Earlier[max(0, len(m.Earlier)-maxEarlierHistories+1):], m.position)
	}
	m.position = to
	p.Topics[tp.Topic][tp.Partition] = m
}

func (p *progress) encode() string {
	encoded, _ := json.Marshal(p) // can't fail for these types
	return string(encoded)
}

// propertyName returns the name of one of a connector's properties for a branch.
func propertyName(kind, connector, branch string) string {
	if branch != "main" {
		connector += "/" + branch // the name of a connector has no slash
	}
	return "penstock." + kind + "." + connector
}

// readProgress returns what a connector has committed to a table.
func readProgress(t *tables.Table, s *settings) (*progress, error) {
	p, err := readOwnProgress(t, s)
	if err != nil {
		return nil, err
	}

	for name, text := range t.Properties() {
		rest, isProgress := strings.CutPrefix(name, tables.OffsetsPrefix)
		connector, _, _ := strings.Cut(rest, "/")
		if !isProgress || connector == s.connector || name != propertyName("offsets", connector, t.Branch) {
			continue
		}

		if other, err := parseProgress(t, name, text); err == nil { // its own connector reports damage
			p.topicsOfOthers = slices.AppendSeq(p.topicsOfOthers, maps.Keys(other.Topics))
		}
	}
	return p, nil
}

func readOwnProgress(t *tables.Table, s *settings) (*progress, error) {
	name := propertyName("offsets", s.connector, t.Branch)
	p, err := parseProgress(t, name, t.Properties()[name])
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
		return nil, rollbackError(t.Name, p)
	}
	if p, err = parseProgress(t, name, inAncestor); err == nil {
		p.isRolledBack = true
	}
	return p, err
}

func rollbackError(table string, lost *progress) error {
	offsets, _ := json.Marshal(lost.Topics) // can't fail for this type
	return connectapi.ConfigErrorf("iceberg.tables.on-rollback",
		"table %s was rolled back or restored, and has lost the records up to %s. "+
			"To get them back: stop the connector, reset its offsets, set iceberg.tables.on-rollback=continue, and resume; "+
			"records that the table still has are left out. To go on without them, only set that key. "+
			"Remove it once the table has had a commit", table, offsets)
}

func parseProgress(t *tables.Table, name, text string) (*progress, error) {
	p := &progress{
		Version:     progressVersion,
		Topics:      map[string]map[int32]mark{},
		Keys:        map[string]turningPoint{},
		Truncations: map[string]turningPoint{},
		StrayKeys:   map[string]bool{},
	}
	if text == "" {
		return p, nil
	}

	err := json.Unmarshal([]byte(text), p)
	if err != nil || p.Version != progressVersion || p.Topics == nil || p.Keys == nil || p.Truncations == nil || p.StrayKeys == nil {
		return nil, fmt.Errorf("the property %s of table %s is %.200q, which is %w: it is damaged, or from a later version "+
			"of the connector. Without it, records that are read again would be written again", name, t.Name, text, tables.ErrUnsupported)
	}
	return p, nil
}
