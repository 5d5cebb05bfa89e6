package streamformat

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"

	"github.com/penstockio/penstock/connect-api/tablestream"
)

// CommitsTopicSuffix follows the prefix in the name of the topic that has a source's [Commit] records.
const CommitsTopicSuffix = ".commits"

// commitMagic begins each [Commit]. Its last byte is the version of the format.
const commitMagic = "\x00PTC\x01"

// Commit says which tables have got records since the commit before it. A source with streamspec.Transactional consistency sends one after
// each batch of records, into a topic of its own. The topics of the tables have no order among each other, so only the commits tell
// a sink when it has all of a transaction.
type Commit struct {
	// Number is one more than that of the commit before it. A task that starts skips many numbers, since an earlier task may have used
	// some after its last offset.
	Number int64 `json:"number"`

	// Previous is the number of the commit that this one continues. Any commits between the two are void: their records may be lost,
	// and their changes are sent again.
	Previous int64 `json:"previous,omitempty"`

	// Position is that of the latest record in this commit and in all before it, as far as the source's task has sent them.
	Position Position `json:"position,omitzero"`

	Millis int64 `json:"millis"` // when it was sent, since 1970

	// IsOpen says that the last transaction goes on in the next commit. Otherwise the source has had the state that the records up to
	// here lead to.
	IsOpen bool `json:"open,omitempty"`

	// MayRepeat says that the source has not yet reached the place at which its log ended when it connected. An earlier task may have
	// sent later changes, which a sink may have in some tables.
	MayRepeat bool `json:"may_repeat,omitempty"`

	// HasStatements says that the records do more than change rows. A sink should make the earlier ones durable first.
	HasStatements bool `json:"statements,omitempty"`

	Tables []CommittedTable `json:"tables,omitempty"`
}

// CommittedTable is a table that has records in a [Commit].
type CommittedTable struct {
	Name     tablestream.Name `json:"name"`
	Position Position         `json:"position"` // of the last one, see [Record.LastPosition]

	// LosesChanges says that one of those records is an Invalid after which the table lacks changes until its next load.
	LosesChanges bool `json:"loses_changes,omitempty"`
}

// LosesChanges reports whether a record says that its table lacks changes until all its rows are loaded again.
func (h *Header) LosesChanges() bool { return h.Kind == Invalid && !h.IsRewrite && h.Scope == nil }

// Append appends the encoded commit.
func (c *Commit) Append(dst []byte) []byte {
	encoded, _ := json.Marshal(c) // strings and numbers always can be
	return append(append(dst, commitMagic...), encoded...)
}

// IsCommit reports whether a value begins like a [Commit], of any version.
func IsCommit(value []byte) bool {
	return bytes.HasPrefix(value, []byte(commitMagic[:len(commitMagic)-1]))
}

// DecodeCommit returns the commit in a value.
func DecodeCommit(value []byte) (*Commit, error) {
	encoded, isKnown := bytes.CutPrefix(value, []byte(commitMagic))
	if !isKnown {
		return nil, errors.New("the commit has a later version of the table stream's format. Upgrade this plugin")
	}

	c := &Commit{}
	if err := json.Unmarshal(encoded, c); err != nil {
		return nil, fmt.Errorf("reading a commit of the table stream: %w", err)
	}
	return c, nil
}

// LastPosition returns the position of a record's last change, or that of the record if it has no changes.
func (r *Record) LastPosition() (Position, error) {
	last := r.Position
	if r.Kind != Changes {
		return last, nil
	}

	for c, err := range r.All() {
		if err != nil {
			return last, err
		}
		last = c.Position
	}
	return last, nil
}

// LastChange returns the last change in a record of the kind Changes, or nil if the record has none.
func (r *Record) LastChange() (last *Change, _ error) {
	if r.Kind != Changes {
		return nil, nil
	}

	for c, err := range r.All() {
		if err != nil {
			return nil, err
		}
		last = c
	}
	return last, nil
}

// TopicPatternWithCommits is like [TopicPattern], for a sink that reads the commits too.
func TopicPatternWithCommits(prefix string) string {
	return "(?:" + TopicPattern(prefix) + "|" + regexp.QuoteMeta(prefix+CommitsTopicSuffix) + ")"
}
