package schemasize

import (
	"fmt"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// Pending is the size of the fields of all structs that are not built yet. They will all be parts of one schema.
type Pending int

// Add counts the schema of a field. It returns an error if the whole schema can't be built any more.
func (p *Pending) Add(field *connectapi.Schema) error {
	if *p += Pending(field.MemorySize()); *p > connectapi.MaxSchemaSize {
		return fmt.Errorf("the schema takes more than %d MiB if each part counts as often as it is used",
			connectapi.MaxSchemaSize>>20)
	}
	return nil
}

// Restore is deferred with the size from before a struct. The struct then counts as a field of the next outer one.
func (p *Pending) Restore(before Pending) { *p = before }
