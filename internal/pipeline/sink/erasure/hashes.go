package erasure

import (
	"bytes"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"errors"
	"regexp"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
)

// ClearColumn is a column that a rule hides, and that may have clear values from before.
type ClearColumn struct {
	Index     int
	HasHashes bool // it may also have hashes, which are no clear values

	Originals []string // the names under which it may have values in _originals
}

var hashText = regexp.MustCompile(`^[0-9a-f]{64}$`)

func (c ClearColumn) isClear(text []byte) bool {
	return text != nil && (!c.HasHashes || !hashText.Match(text))
}

var errFound = errors.New("the scan has found a row")

// HasClearValue reports whether any row has a clear value in a column. The scan ends at the first one.
func (t *Table) HasClearValue(ctx context.Context, c ClearColumn) (isFound bool, _ error) {
	at, hasClearOriginal := t.use(c.Index), t.withClearOriginal(c)
	err := t.Target.Scanner.Scan(ctx, t.Table, t.scanned, nil, func(row *tablescan.Row) error {
		if isFound = c.isClear(row.Text(at)) || hasClearOriginal(row); isFound {
			return errFound
		}
		return nil
	})
	if isFound {
		return true, nil
	}
	return false, err
}

// ReadHashes returns the patches that put the hashes of a column into a later one. The caller must close them.
func (t *Table) ReadHashes(ctx context.Context, from ClearColumn, into int, secret []byte) (*Patches, error) {
	at, hashOf := t.use(from.Index), t.newHasher(from, secret)
	return t.readPatches(ctx, into, func(row *tablescan.Row) ([]byte, bool) {
		hash := hashOf(row.Text(at))
		return hash, hash != nil
	})
}

// ReadRowHashes returns the patches that blank the hash of each row without a key that has a clear value in a column. That hash has no
// secret, so a reader could test guesses of the value against it. The caller must close the patches.
func (t *Table) ReadRowHashes(ctx context.Context, c ClearColumn) (*Patches, error) {
	at, hasClearOriginal, blank := t.use(c.Index), t.withClearOriginal(c), bytes.Repeat([]byte("0"), 32)
	return t.readPatches(ctx, t.indexOf(replica.RoleHash), func(row *tablescan.Row) ([]byte, bool) {
		return blank, c.isClear(row.Text(at)) || hasClearOriginal(row)
	})
}

// newHasher returns a function that gives the canonical text of a value the hash that the source gives that value. It returns nil
// for null, and if the source's value can't be told from the text, as after a conversion.
func (t *Table) newHasher(c ClearColumn, secret []byte) func(text []byte) []byte {
	stored, mac := t.Shape.Columns[c.Index], hmac.New(sha256.New, secret)
	from := table.TypeOf(stored.Schema.Schema)
	alone := &tablestream.Definition{Columns: []tablestream.Column{{Schema: stored.Schema}}, Key: []int{0}}

	return func(text []byte) []byte {
		switch {
		case !c.isClear(text):
			return text
		case stored.Conversion.To != "":
			return nil
		}

		field, isValid := tablescan.EncodeKey(alone, tablescan.TupleOf(text))
		if !isValid {
			return nil
		}
		in := connectapi.NewReader(field)
		sourceText, err := from.AppendText(nil, in.Value(from.Schema))
		if err != nil {
			return nil
		}
		return streamspec.AppendHash(nil, mac, sourceText)
	}
}

// PurgeVersions removes all earlier versions of a lake's table, with their files.
func (t *Table) PurgeVersions(ctx context.Context) error {
	t.use(t.Key[0])
	all := func(*tablescan.Row) bool { return true }
	return t.Target.Rewriter.Purge(ctx, t.selection(all, all))
}
