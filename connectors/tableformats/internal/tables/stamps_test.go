package tables

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/table"
)

func TestAStampShowsThatATableHasChanged(t *testing.T) {
	for name, change := range map[string]func(folder string) error{
		"a commit": func(folder string) error { return os.WriteFile(filepath.Join(folder, "v2.metadata.json"), nil, 0o644) },
		"a hint":   func(folder string) error { return os.WriteFile(filepath.Join(folder, "version-hint.text"), nil, 0o644) },
		"a drop":   os.RemoveAll,
	} {
		c, err := Open(t.Context(), Options{Kind: Folder, Properties: map[string]string{"warehouse": t.TempDir()}})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		began := time.Now()
		schema := iceberg.NewSchema(0, iceberg.NestedField{ID: 1, Name: "id", Type: iceberg.PrimitiveTypes.Int64})
		createErr := c.Create(t.Context(), "shop.t", schema, *iceberg.UnpartitionedSpec, nil)
		loaded, err := c.Load(t.Context(), "shop.t", table.MainBranch)
		if err := errors.Join(createErr, err); err != nil {
			t.Fatal(err)
		}
		folder := filepath.Dir(LocalFolder(loaded.MetadataLocation()))
		ageErr := os.Chtimes(folder, began, began.Add(-time.Hour))

		_, hasEarlyStamp := c.StampOf(loaded, began)
		stamp, hasStamp := c.StampOf(loaded, time.Now().Add(2*stampAge))
		if hasEarlyStamp || !hasStamp || !stamp.IsCurrent() {
			t.Errorf("a new table has a stamp: %t; an older one has %+v", hasEarlyStamp, stamp)
		}

		if err := errors.Join(ageErr, change(folder)); err != nil || stamp.IsCurrent() {
			t.Errorf("the stamp does not show %s (%v)", name, err)
		}
	}
}
