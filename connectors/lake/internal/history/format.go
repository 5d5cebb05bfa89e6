package history

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"
	"unicode"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/lake/internal/encoding"
)

// Options configure a target.
type Options struct {
	Version   string        // of the connector, which the files name
	Freshness time.Duration // how long a change waits for its file; 0: 10 seconds

	Traffic *replica.Traffic // counts the requests to the bucket; nil for a folder
}

// format has what the targets for a folder and for a bucket have in common.
type format struct{ Options }

// Traits asks for large files.
func (f format) Traits() replica.Traits {
	return replica.Traits{
		MaxNameBytes: 255, IgnoresCase: true, HasAtomicWrites: true, HasAtomicDDL: true,
		BatchBytes: 64 << 20, Linger: cmp.Or(f.Freshness, 10*time.Second), Traffic: f.Traffic,
	}
}

// TableName returns names that are one folder each, and that readers take neither for a hidden one, a partition nor a pattern.
func (format) TableName(source replica.Name) replica.Name {
	folder := func(name string) string {
		name = strings.Map(func(c rune) rune {
			if unicode.IsControl(c) || strings.ContainsRune(`/\=*?[]{}:`, c) {
				return '_'
			}
			return c
		}, name)
		if strings.HasPrefix(name, ".") || strings.HasPrefix(name, "_") {
			return "t" + name
		}
		return name
	}
	return replica.Name{Namespace: folder(source.Namespace), Table: folder(source.Table)}
}

// ColumnName returns the name, since Parquet allows any.
func (format) ColumnName(source string) string { return source }

// ColumnType returns a text that differs if the types in the files do.
func (format) ColumnType(c replica.Column) (string, table.Limits) {
	native := c.Type.String()
	if c.Type.Unit == time.Nanosecond {
		native += " of nanoseconds"
	}

	return native, encoding.ParquetLimits(c.Type)
}

var errOnlyHistory = errors.New("files of Parquet can only be added to")

// Swap is not needed for a history.
func (format) Swap(context.Context, *replica.Step) error { return errOnlyHistory }

// Truncate is not needed for a history.
func (format) Truncate(context.Context, *replica.Step) error { return errOnlyHistory }

// Sweep is not needed for a history.
func (format) Sweep(context.Context, *replica.Step, int64) error { return errOnlyHistory }

// Find is not needed for a history.
func (format) Find(context.Context, *replica.Table, map[string]int) (map[string][]int64, error) {
	return nil, errOnlyHistory
}

// Close does nothing, since no file stays open.
func (format) Close(context.Context) error { return nil }

// checkOnlyAdds returns an error unless a step only adds columns.
func checkOnlyAdds(s *replica.Step) error {
	for _, a := range s.Alterations() {
		if a.From != nil {
			return fmt.Errorf("%w: the files have column %s with another name or type", replica.ErrNeedsLoad, a.From.Name)
		}
	}
	return nil
}

func cannotAdopt(folder string) error {
	return &replica.BlockedError{Err: fmt.Errorf("the folder %s has other files, and can't be adopted. Move it away", folder)}
}
