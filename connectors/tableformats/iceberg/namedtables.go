package iceberg

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/penstockio/penstock/connectors/tableformats/internal/tables"
	"github.com/penstockio/penstock/connectors/tableformats/internal/writers"
)

// namedTables notices keys such as iceberg.table.NAME.partition-by whose table does not exist. Validation can't tell that if
// the topics are given by a pattern, or the tables by a field.
type namedTables struct {
	missing   []string // not found yet; sorted
	checkedAt time.Time
}

// check forgets the tables that this task or another one has written. It asks the catalog only now and then.
func (n *namedTables) check(ctx context.Context, t *task) {
	const interval = 30 * time.Second

	n.missing = slices.DeleteFunc(n.missing, func(name string) bool { return t.Writers[name] != nil })
	if len(t.Writers) == 0 || time.Since(n.checkedAt) < interval {
		return
	}

	n.checkedAt = time.Now()
	n.missing = slices.DeleteFunc(n.missing, func(name string) bool {
		_, err := t.Catalog.Load(ctx, name, "main")
		return !errors.Is(err, tables.ErrNoSuchTable)
	})
}

// warning returns "" unless records have come, and a named table is missing.
func (n *namedTables) warning(written map[string]*writers.Writer) string {
	if len(n.missing) == 0 || len(written) == 0 {
		return ""
	}
	return fmt.Sprintf("the keys iceberg.table.NAME.* have had no effect so far for %.300s, since no record has gone to such "+
		"a table. The sink writes %s, for example", strings.Join(n.missing, ", "), slices.Min(slices.Collect(maps.Keys(written))))
}
