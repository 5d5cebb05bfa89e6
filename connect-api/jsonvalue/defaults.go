package jsonvalue

import (
	"fmt"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// Defaults parses the defaults of one schema, and limits their bytes together. A default gets the defaults of the fields
// that it leaves out, so it can be far longer than its text.
type Defaults struct {
	Format   Format
	MaxBytes int

	bytes int
}

// Parse returns a default in the encoding that [connectapi.Builder.BuildWithDefault] takes.
func (d *Defaults) Parse(s *connectapi.Schema, text []byte) ([]byte, error) {
	parser := Parser{Format: d.Format.Limited(d.MaxBytes - d.bytes)}
	encoded, err := parser.Parse([]byte{}, s, text)

	d.bytes += len(encoded)
	if d.bytes > d.MaxBytes {
		return nil, fmt.Errorf("the defaults of the schema take more than %d KiB", d.MaxBytes>>10)
	}
	return encoded, err
}
