package iceberg

import (
	"bytes"
	"encoding/json"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// inEachLocalCatalog runs a test with each catalog that is a part of its warehouse. The table has one row.
func inEachLocalCatalog(t *testing.T, test func(t *testing.T, l *lake, warehouse string)) {
	for _, kind := range []string{"folder", "sql"} {
		t.Run(kind, func(t *testing.T) {
			warehouse := filepath.Join(t.TempDir(), "production")
			l := newLake(t, config{"iceberg.catalog.type": kind, warehouseKey: warehouse})
			l.start().commit(fruit.insert(1, "kiwi"))
			test(t, l, warehouse)
		})
	}
}

// with returns a lake whose configuration differs.
func (l *lake) with(more config) *lake {
	values := maps.Clone(l.config)
	maps.Copy(values, more)
	return (&lake{TB: l.TB, config: values}).reopened()
}

func (l *lake) run(args ...string) error {
	return RunCommand(l.Context(), args, bytes.NewReader(must1(json.Marshal(l.config))), io.Discard)
}

func pathsIn(t *testing.T, folder string) (paths []string) {
	must(t, filepath.WalkDir(folder, func(path string, _ fs.DirEntry, err error) error {
		paths = append(paths, path)
		return err
	}))
	return paths
}

func TestCopiedWarehouseLeavesTheOriginalAlone(t *testing.T) {
	inEachLocalCatalog(t, func(t *testing.T, l *lake, original string) {
		copied := original[:len(original)-3] // the original's path begins with it
		must(t, os.CopyFS(copied, os.DirFS(original)))
		before := pathsIn(t, original)
		stage := l.with(config{warehouseKey: copied})

		err := stage.start().tryWrite(fruit.insert(2, "plum").at(0, 1, 0))
		wantError(t, err, "shop.fruit in the warehouse "+copied+" was copied or moved", original)
		if connectapi.KindOf(err) == connectapi.Transient {
			t.Fatalf("the error %q is retried", err)
		}
		for _, args := range [][]string{{"tables"}, {"upkeep"}, {"upkeep", tableName}, {"drop", tableName}} {
			wantError(t, stage.run(args...), "was copied or moved")
		}
		stage.config["iceberg.tables"] = tableName
		wantFinding(t, stage.config, warehouseKey, "was copied or moved")

		if l.config["iceberg.catalog.type"] == "sql" {
			stage.config["iceberg.catalog.uri"] = "sqlite:" + copied + "/catalog.db"
			wantError(t, stage.run("drop", tableName), "was copied or moved")
		}
		if after := pathsIn(t, original); !slices.Equal(after, before) {
			t.Fatalf("the original has the files %q, want %q", after, before)
		}
	})
}

func TestMovedWarehouseWorksWithALink(t *testing.T) {
	inEachLocalCatalog(t, func(t *testing.T, l *lake, old string) {
		must(t, os.Rename(old, old+"2"))
		moved := l.with(config{warehouseKey: "file://" + old + "2/"})
		wantError(t, moved.run("upkeep", tableName), "was copied or moved", old+"/shop")

		must(t, os.Symlink(old+"2", old))
		moved.start().commit(fruit.insert(2, "plum").at(0, 1, 0))
		must(t, moved.run("upkeep"))
		moved.wantRows("1|kiwi", "2|plum")
	})
}

func TestCopiedTableInAFolderIsNotDropped(t *testing.T) {
	l := newLake(t, nil)
	l.start().commit(fruit.insert(1, "kiwi"))
	namespace := filepath.Join(l.config[warehouseKey], "shop")
	must(t, os.CopyFS(namespace+"/backup", os.DirFS(namespace+"/fruit")))

	wantError(t, l.drop("shop.backup", nil), "was copied or moved")
	must(t, l.run("tables"))
}

func TestCatalogOutsideTheWarehouseHasTablesAnywhere(t *testing.T) {
	l := newLake(t, config{"iceberg.catalog.type": "sql", "iceberg.catalog.uri": "sqlite:" + t.TempDir() + "/catalog.db"})
	l.start().commit(fruit.insert(1, "kiwi"))

	l.with(config{warehouseKey: t.TempDir()}).start().commit(fruit.insert(2, "plum").at(0, 1, 0))

	if rows := l.contents().Rows(); rows != 2 {
		t.Fatalf("the table has %d rows, want 2", rows)
	}
}

func TestListingTablesWritesNothing(t *testing.T) {
	l := newLake(t, nil)
	l.start().commit(fruit.insert(1, "kiwi"))
	warehouse := l.config[warehouseKey]
	must(t, os.Remove(filepath.Join(warehouse, "shop/fruit/metadata/version-hint.text")))
	before := pathsIn(t, warehouse)

	must(t, l.run("tables"))
	l.config[warehouseKey] = filepath.Join(warehouse, "new")
	must(t, l.run("tables"))

	if after := pathsIn(t, warehouse); !slices.Equal(before, after) {
		t.Errorf("the warehouse had %q, and now has %q", before, after)
	}
}

func TestCommandsNameTheTablesThatTheyLeaveOut(t *testing.T) {
	l := newLake(t, nil)
	l.start().commit(fruit.insert(1, "kiwi"))
	namespace := filepath.Join(l.config[warehouseKey], "shop")
	must(t, os.CopyFS(namespace+"/backup", os.DirFS(namespace+"/fruit")))

	for _, command := range []string{"tables", "upkeep"} {
		var out bytes.Buffer
		must(t, RunCommand(t.Context(), []string{command}, bytes.NewReader(must1(json.Marshal(l.config))), &out))

		var infos []TableInfo
		must(t, json.Unmarshal(out.Bytes(), &infos))
		if len(infos) != 2 || infos[0].Rows != 1 || !strings.Contains(infos[1].Refusal, "was copied or moved") {
			t.Errorf("%s has printed %s", command, &out)
		}
	}
}
