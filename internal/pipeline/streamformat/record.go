package streamformat

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"slices"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

// BlockBytes is the size that the data of a record should not exceed, unless it has a single row.
const BlockBytes = 512 << 10

// magic begins each record, and is followed by a byte with the version of the format. Earlier versions only lack members.
const (
	magic         = "\x00PTS"
	recordVersion = 3
)

// cutMagic returns what follows the version of a record, and whether this release knows that version.
func cutMagic(value []byte) (rest []byte, isKnown bool) {
	rest, isRecord := bytes.CutPrefix(value, []byte(magic))
	if !isRecord || len(rest) == 0 || rest[0] < 1 || rest[0] > recordVersion {
		return nil, false
	}
	return rest[1:], true
}

// Kind is what a record says.
type Kind string

// The kinds of records.
const (
	Changes   Kind = "changes"    // Data has changes of rows, see [AppendChange]
	Describe  Kind = "describe"   // only the definition, the barrier and a [tablestream.Structure] in Data count
	Truncate  Kind = "truncate"   // all rows are gone
	Invalid   Kind = "invalid"    // changes are missing before this record, so replicas need a load
	Drop      Kind = "drop"       // the table is gone, or is no longer replicated
	LoadBegin Kind = "load-begin" // all rows follow
	Block     Kind = "block"      // Data has rows of a load, each an encoded struct, without anything between them
	LoadEnd   Kind = "load-end"
)

// Position is a place in the source's log. The first number is the most significant.
type Position [3]uint64

// Compare returns -1 if p is before other, 1 if it is after it, and else 0.
func (p Position) Compare(other Position) int {
	return slices.Compare(p[:], other[:])
}

// Header is what a record has besides its definition and its data.
type Header struct {
	Kind Kind `json:"kind"`

	// Position is that of a record of any kind but Changes. For Truncate, Invalid and Drop it is that of the statement, and
	// after all changes before it. For the others it is at or after the last change that they cover, and before the next one.
	Position Position `json:"position,omitzero"`

	// Millis is when the source's database committed the record's first change, or when it was read, since 1970.
	Millis int64 `json:"millis,omitempty"`

	// SpanMillis is how much later than the first change the last one was committed. It may be negative.
	SpanMillis int64 `json:"span_ms,omitempty"`

	Barrier int64  `json:"barrier,omitempty"`  // of Describe or Drop: the number of a [Signal]
	Reason  string `json:"reason,omitempty"`   // of Invalid or LoadBegin, for users
	MovedTo string `json:"moved_to,omitempty"` // of Drop: the topic of the name that the table has now, if it is replicated

	// IsSettled says of a Describe that no load of the table is under way. A sink that is in one needs another: the source was
	// killed before it had stored that load.
	IsSettled bool `json:"settled,omitempty"`

	// Moment identifies a point between two transactions, at which the source has sent a Describe for all its tables. A target
	// with versions commits exactly there, so that the version can get a tag.
	Moment string `json:"moment,omitempty"`

	// IsRewrite says of an Invalid that no change of a row is missing. Something that the log has no changes for, such as
	// DROP PARTITION, has given the table other rows.
	IsRewrite bool `json:"rewrite,omitempty"`

	// IsOptional says of an Invalid that it only explains a new epoch. A sink that skips the loads for those may ignore it.
	// Of a [StepBegin] it says that only the targets have asked for the load. One that no longer needs it may count it as ended.
	IsOptional bool `json:"optional,omitempty"`

	// Scope limits an Invalid, or the load of a [StepBeginScope], to some rows. All other rows are the same in the epoch of an
	// Invalid's definition as in the epoch FormerEpoch. A sink that ignores these two asks for all rows.
	Scope       *tablestream.Scope `json:"scope,omitempty"`
	FormerEpoch string             `json:"former_epoch,omitempty"`

	// BaseEpoch is the epoch that the definition would have if its rule left no column out. It is empty if that is the same epoch,
	// and for a merged table. In two epochs with the same base, the columns that both have hold the same values.
	BaseEpoch string `json:"base_epoch,omitempty"`

	// FieldIDs is set for joined documents. It has an ID for each column, followed by those of the fields that the column embeds,
	// with commas between them. An ID may be empty. Fields with the same ID in two epochs come from the same column or join.
	FieldIDs string `json:"field_ids,omitempty"`

	// FollowsGap says that the source has not sent the changes before the record, for the Reason. Unlike an Invalid, such a record is
	// never a repeat.
	FollowsGap bool `json:"gap,omitempty"`

	// HidingID is the ID of the streamspec.Hiding of the source's rules, if it has one.
	HidingID string `json:"hiding,omitempty"`

	// Hidden is set in a Describe if the rules hide columns of the table, or add vectors. It is a digest of those rules.
	Hidden string `json:"hidden,omitempty"`

	// Run is zero in the records of earlier releases, and of topics as a source. Resumes is only set in the first record that a
	// run with a log sends for the table.
	Run     Run         `json:"run,omitzero"`
	Resumes *Resumption `json:"resumes,omitempty"`

	// IsCaughtUp says of a Describe or a Drop that the source has reached the place at which its log ended when it connected.
	IsCaughtUp bool `json:"caught_up,omitempty"`

	// Commit is the number of the [Commit] that lists the record, or 0 if none does.
	Commit int64 `json:"commit,omitempty"`

	// HasOriginals says that some changes have [tablestream.Originals], or that they follow each row of a Block.
	HasOriginals bool `json:"originals,omitempty"`

	// SendsOriginals says that the source had streamspec.OriginalsKey set, so a row without originals needs none.
	SendsOriginals bool `json:"sends_originals,omitempty"`

	// MayRepeatKeys is true if only a rule names the key of the changes, so that an insert may have the key of another row.
	MayRepeatKeys bool `json:"may_repeat_keys,omitempty"`

	// HasNewRows is true if all changes insert whole rows, with keys that the table has never had. In a table without a key, no
	// change will delete these rows. A sink may ignore it.
	HasNewRows bool `json:"new_rows,omitempty"`

	// Details describes the changes further, if the source has streamspec.DetailsKey.
	Details Details `json:"details,omitempty"`

	// Unchanged has the [Change.Unchanged] of the changes. A sink may ignore it.
	Unchanged UnchangedColumns `json:"unchanged,omitempty"`

	// These are for loads. Changes with a Generation are part of that load, and are only for the replicas that take it.
	Generation   int64    `json:"generation,omitempty"` // not 0
	Targets      []string `json:"targets,omitempty"`    // of LoadBegin: those that must take it; empty: all
	ExpectedRows int64    `json:"expected_rows,omitempty"`
	MayOverlap   bool     `json:"may_overlap,omitempty"` // of Block: replicas may have some of its rows already
	Rows         int      `json:"rows,omitempty"`        // of Block

	// ExpectedBytes is the source's estimate for the tables that a load reads, including embedded ones. It is 0 if there is none.
	ExpectedBytes int64 `json:"expected_bytes,omitempty"`

	// Partial is the reason why the load of a LoadBegin lacks rows. A replica that has rows keeps them, and ignores the load.
	Partial string `json:"partial,omitempty"`

	// Ranges makes a Describe a step of a load in ranges.
	Ranges *RangeMark `json:"ranges,omitempty"`

	// LoadsFor names the targets for which a load in ranges is queued or under way, with commas between them, or is
	// [connectapi.AllTargets]. They ignore the Barrier and IsSettled of a Describe, and get another when their load has ended.
	LoadsFor string `json:"loads_for,omitempty"`
}

// Time returns Millis as a time.
func (h *Header) Time() time.Time { return time.UnixMilli(h.Millis) }

// Record is a record of a table's topic.
type Record struct {
	Header
	Definition *tablestream.Definition
	Data       []byte
}

// Append appends the encoded record. Its definition must be sealed.
func (r *Record) Append(dst []byte) []byte {
	header, _ := json.Marshal(r.Header) // strings and numbers always can be
	dst = append(append(dst, magic...), recordVersion)
	dst = connectapi.AppendBytes(dst, header)
	dst = connectapi.AppendBytes(dst, r.Definition.Encoded())
	return append(dst, r.Data...)
}

// IsRecord reports whether a value begins like a record, of any version.
func IsRecord(value []byte) bool {
	return bytes.HasPrefix(value, []byte(magic))
}

// Decode returns the record in a value, whose memory its Data refers to. If its definition equals last, which may be nil, it
// has that pointer.
func Decode(value []byte, last *tablestream.Definition) (*Record, error) {
	r, definition, err := split(value)
	if err != nil {
		return nil, err
	}
	if last != nil && bytes.Equal(last.Encoded(), definition) {
		r.Definition = last
		return r, nil
	}

	if r.Definition, err = tablestream.DecodeDefinition(definition); err != nil {
		return nil, err
	}
	return r, nil
}

// DecodeHeader returns the header of the record in a value. That is much faster than [Decode] with a new definition.
func DecodeHeader(value []byte) (*Header, error) {
	r, _, err := split(value)
	if err != nil {
		return nil, err
	}
	return &r.Header, nil
}

// split returns the record in a value without its definition, and the JSON of that.
func split(value []byte) (_ *Record, definition []byte, _ error) {
	rest, isKnown := cutMagic(value)
	switch {
	case !IsRecord(value):
		return nil, nil, errors.New("the record is not part of a table stream. Set replica.enabled=true in its source, and " +
			"value.converter=org.apache.kafka.connect.converters.ByteArrayConverter in both connectors")
	case !isKnown:
		return nil, nil, errors.New("the record has a later version of the table stream's format. Upgrade this plugin")
	}

	in := connectapi.NewReader(rest)
	header, definition := in.Bytes(), in.Bytes()
	if in.Err() != nil {
		return nil, nil, fmt.Errorf("the record is cut off: %w", in.Err())
	}

	r := &Record{Data: in.Rest()}
	if err := json.Unmarshal(header, &r.Header); err != nil {
		return nil, nil, fmt.Errorf("reading the record's header: %w", err)
	}
	return r, definition, nil
}

// Op is what has happened to a row.
type Op byte

// The operations. An update that changes the key, and each update in a table without one, is a delete and an insert.
const (
	Read   Op = 'r' // a row of a block
	Insert Op = 'c'
	Update Op = 'u' // the row may be new to replicas, as when it begins to match a filter
	Delete Op = 'd'
)

// Change is a change of one row.
type Change struct {
	Op       Op
	Position Position

	// Row is an encoded struct of [tablestream.Definition.RowSchema]. For a delete in a table with a key it is one of [tablestream.Definition.KeySchema].
	Row []byte

	// Unavailable has the indexes of the columns whose values an update has not changed, and which the source has left out. Row
	// has any value for them. They are in ascending order, and not part of the key. A table without a key has none.
	Unavailable []int

	// Unchanged has the indexes of the columns whose large values an update has not changed, in ascending order. Row has these
	// values, but a target that has the old row need not write them. They are stored in [Header.Unchanged].
	Unchanged []int

	// Originals name the columns by their indexes in the definition, also in a delete. A record with some needs HasOriginals.
	Originals tablestream.Originals
}

// withOriginals is subtracted from the operation of a change that has originals, which makes its letter a capital.
const withOriginals = 'a' - 'A'

// AppendChange appends a change to the data of a record of the kind Changes.
func AppendChange(data []byte, c *Change) []byte {
	if data = append(data, byte(c.Op)); len(c.Originals) > 0 {
		data[len(data)-1] -= withOriginals
	}
	for _, n := range c.Position {
		data = binary.AppendUvarint(data, n)
	}

	data = binary.AppendUvarint(data, uint64(len(c.Unavailable)))
	for _, column := range c.Unavailable {
		data = binary.AppendUvarint(data, uint64(column))
	}

	if data = connectapi.AppendBytes(data, c.Row); len(c.Originals) > 0 {
		data = connectapi.AppendBytes(data, c.Originals)
	}
	return data
}

// All yields the changes of a record of the kind Changes, or the rows of a Block. The *Change is the same each time. An error
// ends the sequence.
func (r *Record) All() iter.Seq2[*Change, error] {
	return func(yield func(*Change, error) bool) {
		c, unchanged := &Change{Op: Read, Position: r.Position}, r.Unchanged
		for in := connectapi.NewReader(r.Data); in.Len() > 0; {
			var err error
			if r.Kind == Block {
				if c.Row = in.Value(r.Definition.RowSchema()).Encoded(); r.HasOriginals {
					c.Originals, err = tablestream.ReadOriginals(&in, len(r.Definition.Columns))
				}
			} else {
				err = r.readChange(&in, c)
				unchanged.take(c, len(r.Definition.Columns))
			}

			if err = errors.Join(in.Err(), err); !yield(c, err) || err != nil {
				return
			}
		}
	}
}

func (r *Record) readChange(in *connectapi.Reader, c *Change) (err error) {
	c.Op = Op(in.Uvarint()) // each is below 128
	hasOriginals := r.HasOriginals && c.Op < 'a'
	if hasOriginals {
		c.Op += withOriginals
	}
	if c.Op != Insert && c.Op != Update && c.Op != Delete {
		return fmt.Errorf("a change has the unknown operation %q", c.Op)
	}
	for i := range c.Position {
		c.Position[i] = in.Uvarint()
	}

	c.Unavailable = c.Unavailable[:0]
	for count := in.Uvarint(); count > 0 && in.Err() == nil; count-- {
		column := in.Uvarint()
		if column >= uint64(len(r.Definition.Columns)) {
			return fmt.Errorf("a change lacks the column %d, which its table does not have", column)
		}
		c.Unavailable = append(c.Unavailable, int(column))
	}
	if c.Row, c.Originals = in.Bytes(), nil; hasOriginals {
		c.Originals, err = tablestream.ReadOriginals(in, len(r.Definition.Columns))
	}
	return err
}

// Structure returns the structure that a record has, or nil.
func (r *Record) Structure() (*tablestream.Structure, error) {
	if r.Kind != Describe && r.Kind != LoadBegin || len(r.Data) == 0 {
		return nil, nil
	}

	var s tablestream.Structure
	if err := json.Unmarshal(r.Data, &s); err != nil {
		return nil, fmt.Errorf("reading the full schema in a record: %w", err)
	}
	return &s, nil
}
