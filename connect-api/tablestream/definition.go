package tablestream

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"hash/maphash"
	"slices"
	"sync/atomic"

	"google.golang.org/protobuf/proto"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/plugin/connectpb"
	"github.com/penstockio/penstock/internal/plugin/wire"
)

// Column is a column of a table, after the rules were applied.
type Column struct {
	// ID stays when the column is renamed, and no other column gets it within an epoch.
	ID   string `json:"id"`
	Name string `json:"name"`

	// NameRank is above that of each column which had a similar name when this column got its own. If a target would give
	// them the same name, it leaves that to the lowest rank, so that a table which is created again gets the same names.
	NameRank int `json:"name_rank,omitempty"`

	RenamedFrom   string `json:"renamed_from,omitempty"`   // its name in the source, if a rule renames it
	ExtractedFrom string `json:"extracted_from,omitempty"` // the column of the source from whose JSON a rule makes it
	ExtractedPath string `json:"extracted_path,omitempty"`

	// Inputs has the names of the columns from which the source or a rule computes this one. It may have further words of the
	// expression, and is [UnknownInputs] if that is not known. Expression is the [ExpressionID] of a rule's expression.
	Inputs     []string `json:"inputs,omitempty"`
	Expression string   `json:"expression,omitempty"`

	// Schema should have the type in the source's database, in the parameters __debezium.source.column.type, .length and .scale.
	Schema Schema `json:"schema"`

	// IsBackfilled says that older rows may have got a value other than null when the column was added.
	IsBackfilled bool `json:"backfilled,omitempty"`

	// Fill is the value that all older rows got when the column was added, if that is known exactly. A sink that gives it to its
	// own rows needs no load. IsBackfilled is set too.
	Fill Fill `json:"fill,omitempty"`

	// These say what PostgreSQL's modifier of a type says, and the schema does not.
	Dimensions int  `json:"dimensions,omitempty"` // of a vector
	IsPoint    bool `json:"point,omitempty"`      // the geometries are all points

	// NeedsOriginals says that the source's type can't be written from the fields, so each value has an [Original].
	NeedsOriginals bool `json:"needs_originals,omitempty"`
}

// UnknownInputs is the only entry in the Inputs of a column that may be computed from any other.
const UnknownInputs = "*"

// ExpressionID returns the Expression of a column that a rule computes.
func ExpressionID(expression string) string {
	sum := sha256.Sum256([]byte(expression))
	return hex.EncodeToString(sum[:6])
}

// NameInRules returns the name by which rules refer to the column, which a rule's Rename does not change.
func (c Column) NameInRules() string { return cmp.Or(c.RenamedFrom, c.Name) }

// Fill is an encoded field of a column's schema. It is empty if the value is not known. In JSON it is base64.
type Fill string

// MaxFillBytes limits a [Fill], since every record of the table repeats it.
const MaxFillBytes = 256

// MarshalText implements [encoding.TextMarshaler].
func (f Fill) MarshalText() ([]byte, error) {
	return base64.StdEncoding.AppendEncode(nil, []byte(f)), nil
}

// UnmarshalText implements [encoding.TextUnmarshaler].
func (f *Fill) UnmarshalText(text []byte) error {
	decoded, err := base64.StdEncoding.AppendDecode(nil, text)
	*f = Fill(decoded)
	return err
}

// FillValue returns the value of the column's Fill, and whether it has a valid one.
func (c Column) FillValue() (_ connectapi.Value, isKnown bool) {
	in := connectapi.NewReader([]byte(c.Fill))
	v := in.Value(c.Schema.Schema)
	return v, c.Fill != "" && in.Err() == nil && in.Len() == 0
}

// Schema is a schema that can be stored as JSON.
type Schema struct{ *connectapi.Schema }

// schemaText is a schema with its JSON.
type schemaText struct {
	schema *connectapi.Schema
	text   string
}

// Thousands of tables have few different types of columns. So recent schemas are remembered, by the hashes of their addresses
// and of their texts.
var (
	textsBySchema, schemasByText [256]atomic.Pointer[schemaText]
	textSeed                     = maphash.MakeSeed()
)

const maxRememberedTextBytes = 2 << 10

// MarshalJSON returns the schema's message of the plugin protocol, in base64.
func (s Schema) MarshalJSON() ([]byte, error) {
	slot := &textsBySchema[maphash.Comparable(textSeed, s.Schema)%uint64(len(textsBySchema))]
	if known := slot.Load(); known != nil && known.schema == s.Schema {
		return []byte(known.text), nil
	}

	message, err := proto.MarshalOptions{Deterministic: true}.Marshal(wire.EncodeSchema(0, s.Schema))
	if err != nil {
		return nil, err
	}
	text, err := json.Marshal(message)
	if err == nil && len(text) <= maxRememberedTextBytes {
		slot.Store(&schemaText{s.Schema, string(text)})
	}
	return text, err
}

// UnmarshalJSON is the reverse of MarshalJSON.
func (s *Schema) UnmarshalJSON(text []byte) (err error) {
	slot := &schemasByText[maphash.Bytes(textSeed, text)%uint64(len(schemasByText))]
	if known := slot.Load(); known != nil && known.text == string(text) {
		s.Schema = known.schema
		return nil
	}

	var encoded []byte
	if err := json.Unmarshal(text, &encoded); err != nil {
		return err
	}
	var message connectpb.Schema
	if err := proto.Unmarshal(encoded, &message); err != nil {
		return err
	}

	s.Schema, err = wire.DecodeSchema(&message)
	if s.Schema = wire.Share(s.Schema); err == nil && len(text) <= maxRememberedTextBytes {
		slot.Store(&schemaText{s.Schema, string(text)})
	}
	return err
}

// Definition describes a table as its replicas should have it. It must not be changed after [Definition.Seal].
type Definition struct {
	Name Name `json:"name"`

	// Epoch stays for as long as the stream explains all values of the table. It changes when another table takes the name, when
	// a statement may have rewritten values, and when rules are edited. A rename, a new or a dropped column, and a wider
	// type need not change it.
	Epoch string `json:"epoch"`

	// FormerTopic and FormerName are those before the table was last renamed. If they are lost, replicas are loaded again.
	FormerTopic string `json:"former_topic,omitempty"`
	FormerName  Name   `json:"former_name,omitzero"`

	// EarlierNames are some of the names before FormerName, the oldest first. A target that is behind may still have the table
	// under one of them.
	EarlierNames []Name `json:"earlier_names,omitempty"`

	// Namesakes are older tables to which a target may give the same name. It leaves that to them, even while it does not have
	// them, so that a target which is filled again gets the same names. They stay for as long as the table has its name.
	Namesakes []Name `json:"namesakes,omitempty"`

	// Departures says which of the merged tables have left. Each departure changes the epoch.
	Departures Departures `json:"departures,omitzero"`

	// SecretID is the same for the same secret of the mask "hash", and does not reveal it. It is empty if no column is hashed.
	SecretID string `json:"hash_key_id,omitempty"`

	// Lists has the names in Columns and Extract of the rules that have made the rows, by their Match. A rule without
	// Columns has no names, or in a merged table those of the columns that it takes from its tables. The map may be empty
	// if no rule has Columns.
	Lists map[string][]string `json:"lists,omitempty"`

	// Hidden describes the columns whose clear values the rules keep from the targets.
	Hidden []HiddenColumn `json:"hidden,omitempty"`

	// Mapping, by the names of columns, and IndexSettings are those of the table's rule. Only search indexes use them.
	Mapping       map[string]map[string]string `json:"mapping,omitempty"`
	IndexSettings map[string]string            `json:"index_settings,omitempty"`

	Columns []Column `json:"columns"`
	Key     []int    `json:"key,omitempty"` // indexes of Columns; empty: equal rows can exist

	// Vectors describes the embeddings in the last columns. See [Definition.VectorColumn].
	Vectors []Vector `json:"vectors,omitempty"`

	// IsOnlyCopy is true if the source may be unable to send the rows again, as when it reads a topic. A replica must then not
	// skip changes in the hope of a load.
	IsOnlyCopy bool `json:"only_copy,omitempty"`

	// IsProvisional is true while the table is paused until a user corrects or approves its rules. No row has such a
	// definition, and its columns and key may never come about, so a replica keeps those that it has.
	IsProvisional bool `json:"provisional,omitempty"`

	// Dialect is that of a source that sends originals. It is only set while a table is verified or repaired.
	Dialect string `json:"dialect,omitempty"`

	row, key *connectapi.Schema
	encoded  []byte
}

// Seal checks the definition, and prepares it for records.
func (d *Definition) Seal() (err error) {
	if d.Name.Table == "" || len(d.Columns) == 0 {
		return errors.New("a table needs a name and a column")
	}
	if d.VectorColumn(0) < 1 {
		return fmt.Errorf("table %s lacks the columns of its vectors", d.Name)
	}

	row, key, ids := connectapi.NewStruct(""), connectapi.NewStruct(""), map[string]bool{}
	for _, c := range d.Columns {
		if c.ID == "" || ids[c.ID] || c.Schema.Schema == nil {
			return fmt.Errorf("column %s of table %s needs a schema, and an id of its own", c.Name, d.Name)
		}
		ids[c.ID] = true
		row.Field(c.Name, c.Schema.Schema)
	}
	for i, column := range d.Key {
		if column < 0 || column >= len(d.Columns) || slices.Contains(d.Key[:i], column) {
			return fmt.Errorf("the key of table %s has the column %d twice, or it does not exist", d.Name, column)
		}
		key.Field(d.Columns[column].Name, d.Columns[column].Schema.Schema)
	}

	if d.row, err = row.Build(); err != nil {
		return fmt.Errorf("table %s: %w", d.Name, err)
	}
	if d.key, err = key.Build(); err != nil {
		return fmt.Errorf("the key of table %s: %w", d.Name, err)
	}
	d.encoded, err = json.Marshal(d)
	return err
}

// DecodeDefinition is the reverse of [Definition.Encoded]. The result is sealed.
func DecodeDefinition(encoded []byte) (*Definition, error) {
	d := &Definition{}
	if err := json.Unmarshal(encoded, d); err != nil {
		return nil, fmt.Errorf("reading the record's table: %w", err)
	}
	if err := d.Seal(); err != nil {
		return nil, err
	}
	d.encoded = bytes.Clone(encoded) // another release may have written other members
	return d, nil
}

// RowSchema returns the struct of all columns.
func (d *Definition) RowSchema() *connectapi.Schema { return d.row }

// KeySchema returns the struct of the key's columns, in the order of Key.
func (d *Definition) KeySchema() *connectapi.Schema { return d.key }

// Encoded returns the JSON that Seal has made. The caller must not change it.
func (d *Definition) Encoded() []byte { return d.encoded }

// Size returns how many bytes the definition takes in each record.
func (d *Definition) Size() int { return len(d.encoded) }

// IndexesOf returns the indexes of the columns with some names.
func (d *Definition) IndexesOf(names []string) (indexes []int, err error) {
	for _, name := range names {
		i := slices.IndexFunc(d.Columns, func(c Column) bool { return c.Name == name })
		if i < 0 {
			return nil, fmt.Errorf("table %s has no replicated column %.100q", d.Name, name)
		}
		indexes = append(indexes, i)
	}
	return indexes, nil
}
