package tablestream

import (
	"encoding/binary"
	"errors"
	"iter"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// A field has a neutral type, which all targets understand, but which does not hold every value of every server. For a
// value that it does not hold, the source also sends the server's own form, called its original. A target that can store
// the original does so. Any other target stores the field, and keeps the original in the column _originals.

// The forms of originals. No cell takes an original without a form.
const (
	// PostgreSQLValue is the text that PostgreSQL prints. The type that the column's schema calls for reads it too.
	PostgreSQLValue = "postgresql"

	// PostgreSQL14Value and PostgreSQL17Value are such texts that older servers do not read.
	PostgreSQL14Value = "postgresql-14"
	PostgreSQL17Value = "postgresql-17"

	// PostgreSQLOwnType is the text of a value that only the source's own type reads. See [Column.NeedsOriginals].
	PostgreSQLOwnType = "postgresql-own"

	// MySQLValue is the text that MySQL or MariaDB prints.
	MySQLValue = "mysql"

	// MySQLText is followed by the name of a character set. The original has the bytes of a text in that set.
	MySQLText = "mysql/"

	// AnyText is the form of a column that takes any text, as in SQLite. Such a column gets the source's text for each value
	// that its field lacks, or that is beyond its limits.
	AnyText = "text"
)

// Forms lists forms, with spaces between them. [MySQLText] by itself stands for all character sets.
type Forms string

// Has reports whether a form is in the list.
func (f Forms) Has(form string) bool {
	for listed := range strings.FieldsSeq(string(f)) {
		if listed == form || listed == MySQLText && strings.HasPrefix(form, MySQLText) {
			return true
		}
	}
	return false
}

// Takes reports whether a column with the forms stores an original.
func (f Forms) Takes(o Original) bool {
	return f.Has(o.Form) || o.Form != "" && o.Loss != "" && f.Has(AnyText)
}

// Loss describes what a field lacks of its original. It is empty if the field has the whole value.
type Loss string

// The losses. Later releases may add others.
const (
	LossOfValue  Loss = "value"     // the field has null or another value
	LossOfNumber Loss = "number"    // it has null for NaN or infinity
	LossOfBounds Loss = "bounds"    // it lacks the lower bounds of an array
	LossOfText   Loss = "text"      // it has U+FFFD for some bytes
	LossOfDate   Loss = "date"      // it has null for a date that no calendar has
	LossOfZero   Loss = "zero-date" // it has null for 0000-00-00

	// LossOfHash is that of a masked column. Its field has the hash of another value, or null, and the original has the right hash.
	LossOfHash Loss = "hash"

	// LossOfCharacter is that of a text which has a question mark for a character that Unicode lacks.
	LossOfCharacter Loss = "character"

	// LossOfDetail means that the field is right for the value, but that another value has the same field. One example
	// is a character with two codes in its character set, and another is a number that the user wants as a double. That
	// only matters in a key, so the originals of other columns are sent without this loss.
	LossOfDetail Loss = "detail"
)

var lossClauses = map[Loss]string{
	LossOfNumber: "holds no NaN and no infinity, and has null in their place",
	LossOfBounds: "holds no lower bounds of arrays, so its arrays begin at the first index",
	LossOfText:   "holds no bytes that are not valid in their character set, and has U+FFFD in their place",
	LossOfDate:   "holds no impossible dates such as 2001-02-00, and has null in their place",
	LossOfZero:   "holds no zero dates, and has null in their place",

	LossOfCharacter: "holds no characters that Unicode lacks, and has a question mark or U+FFFD in their place",
	LossOfDetail:    "has the same value for some values that differ in the source",
}

// Clause returns what follows the name of a column that has got the field and not the original.
func (l Loss) Clause() string {
	if clause, isKnown := lossClauses[l]; isKnown {
		return clause
	}
	return "does not hold some values of the source, and has null or the nearest value in their place"
}

// Original is a value as the source's server has it.
type Original struct {
	Column int // its index
	Form   string
	Loss   Loss
	Data   []byte // a hash for a masked column
}

// Originals are the encoded originals of one row, in any order. Most rows have none.
type Originals []byte

// Append adds an original.
func (o Originals) Append(added Original) Originals {
	encoded := binary.AppendUvarint(o, uint64(added.Column))
	encoded = connectapi.AppendString(connectapi.AppendString(encoded, added.Form), string(added.Loss))
	return connectapi.AppendBytes(encoded, added.Data)
}

// All yields the originals. Their data refers to the memory of o.
func (o Originals) All() iter.Seq[Original] {
	return func(yield func(Original) bool) {
		for in := connectapi.NewReader(o); in.Len() > 0; {
			if next := readOriginal(&in); in.Err() != nil || !yield(next) {
				return
			}
		}
	}
}

func readOriginal(in *connectapi.Reader) Original {
	return Original{Column: int(in.Uvarint()), Form: string(in.Bytes()), Loss: Loss(in.Bytes()), Data: in.Bytes()}
}

// Of returns the original of a column, and whether there is one.
func (o Originals) Of(column int) (Original, bool) {
	if len(o) == 0 {
		return Original{}, false
	}

	for candidate := range o.All() {
		if candidate.Column == column {
			return candidate, true
		}
	}
	return Original{}, false
}

var errMalformedOriginals = errors.New("the originals of a row are malformed")

// ReadOriginals reads those that follow a row with so many columns.
func ReadOriginals(in *connectapi.Reader, columns int) (Originals, error) {
	encoded := in.Bytes()
	for entries := connectapi.NewReader(encoded); entries.Len() > 0; {
		if o := readOriginal(&entries); entries.Err() != nil || o.Column < 0 || o.Column >= columns {
			return nil, errMalformedOriginals
		}
	}
	return encoded, in.Err()
}
