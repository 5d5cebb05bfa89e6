package tables

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/table"
)

// newTableOfThreeVersions returns the options of a catalog with the table shop.t, and the path of that table's hint.
func newTableOfThreeVersions(t *testing.T, compression string) (_ Options, hint string) {
	t.Helper()
	warehouse := t.TempDir()
	o := Options{Kind: Folder, Properties: map[string]string{"warehouse": warehouse}}
	c, err := Open(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()

	schema := iceberg.NewSchema(0, iceberg.NestedField{ID: 1, Name: "id", Type: iceberg.PrimitiveTypes.Int64})
	err = c.Create(t.Context(), "shop.t", schema, *iceberg.UnpartitionedSpec, map[string]string{table.MetadataCompressionKey: compression})
	for _, owner := range []string{"a", "b"} {
		update := table.NewSetPropertiesUpdate(iceberg.Properties{"owner": owner})
		_, _, commitErr := c.catalog.CommitTable(t.Context(), table.Identifier{"shop", "t"}, nil, []table.Update{update})
		err = errors.Join(err, commitErr)
	}
	if err != nil {
		t.Fatal(err)
	}
	return o, filepath.Join(warehouse, "shop", "t", "metadata", hintName)
}

func expectHint(t *testing.T, hint, want string) {
	t.Helper()
	if text, err := os.ReadFile(hint); string(text) != want {
		t.Errorf("the hint is %q instead of %q (%v)", text, want, err)
	}
}

func TestALoadWritesTheHintOfAKilledCommit(t *testing.T) {
	outdate := func(hint string) error { return os.WriteFile(hint, []byte("2"), 0o644) }
	for name, test := range map[string]struct {
		compression, want string
		kill              func(hint string) error
		isReadOnly        bool
	}{
		"an outdated hint":    {compression: "none", kill: outdate, want: "3"},
		"compressed metadata": {compression: "gzip", kill: outdate, want: "3"},
		"no hint":             {compression: "none", kill: os.Remove, want: "3"},
		"a plan":              {compression: "none", kill: outdate, want: "2", isReadOnly: true},
	} {
		t.Run(name, func(t *testing.T) {
			o, hint := newTableOfThreeVersions(t, test.compression)
			o.CreatesNothing = test.isReadOnly
			c, err := Open(t.Context(), o)
			if err := errors.Join(err, test.kill(hint)); err != nil {
				t.Fatal(err)
			}
			defer c.Close()

			if _, err := c.Load(t.Context(), "shop.t", table.MainBranch); err != nil {
				t.Fatal(err)
			}

			expectHint(t, hint, test.want)
		})
	}
}

func TestTheLateHintOfAnEarlierCommitHidesNoLaterOne(t *testing.T) {
	for _, compression := range []string{"none", "gzip"} {
		_, hint := newTableOfThreeVersions(t, compression)
		fs, late := syncedFS{}, hint+".late"

		if err := errors.Join(fs.WriteFile(t.Context(), late, []byte("1")), fs.Rename(t.Context(), late, hint)); err != nil {
			t.Fatal(err)
		}

		expectHint(t, hint, "3")
	}
}
