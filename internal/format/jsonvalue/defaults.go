package jsonvalue

import (
	"cmp"
	"fmt"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// Defaults parses or writes the defaults of one schema, and limits their bytes together. A parsed default gets the
// defaults of the fields that it leaves out, and a written one repeats the names of fields. So either can be far
// longer than before.
type Defaults struct {
	Format   Format
	MaxBytes int

	bytes int
}

// Parse returns a default in the encoding that [connectapi.Builder.BuildWithDefault] takes.
func (d *Defaults) Parse(s *connectapi.Schema, text []byte) ([]byte, error) {
	parser := Parser{Format: d.Format.Limited(d.MaxBytes - d.bytes)}
	encoded, err := parser.Parse([]byte{}, s, text)
	return encoded, cmp.Or(d.count(encoded), err)
}

// Text returns the JSON of a schema's default.
func (d *Defaults) Text(s *connectapi.Schema) ([]byte, error) {
	text, err := d.Format.Limited(d.MaxBytes-d.bytes).Append(nil, connectapi.NewValue(s, s.EncodedDefault()))
	return text, cmp.Or(d.count(text), err)
}

func (d *Defaults) count(data []byte) error {
	if d.bytes += len(data); d.bytes > d.MaxBytes {
		return fmt.Errorf("the defaults of the schema take more than %d KiB", d.MaxBytes>>10)
	}
	return nil
}
