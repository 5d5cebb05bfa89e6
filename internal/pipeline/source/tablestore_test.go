package source

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"reflect"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/pipeline/load"
	"github.com/penstockio/penstock/internal/pipeline/source/rules"
)

func TestStoredTablesAreReadWhole(t *testing.T) {
	for _, version := range []int{1, 3} {
		stored, err := os.ReadFile(fmt.Sprintf("testdata/replica-state-v%d.json", version))
		if err != nil {
			t.Fatal(err)
		}

		tables := map[int64]*sourceTable{1: {}}
		if err := applyStored(tables, nil, stored); err != nil || len(tables) != 1 || tables[2].isOfOldFormat != (version == 1) {
			t.Fatalf("version %d gives the tables %v: %v", version, tables, err)
		}

		var want bytes.Buffer
		_ = json.Compact(&want, stored)
		got, _ := json.Marshal(storedTables{Version: version, Tables: []*sourceTable{tables[2]}, Removed: []int64{1}})
		if string(got) != want.String() {
			t.Errorf("it is written again as %s, want %s", got, &want)
		}
	}
}

func TestStoredLoadsAreReadWhole(t *testing.T) {
	stored, err := os.ReadFile("testdata/replica-state-v2.json")
	if err != nil {
		t.Fatal(err)
	}

	loads := map[string]load.Request{"shop.table.shop.customers": {}}
	err = applyStored(nil, loads, stored)

	want := map[string]load.Request{"shop.table.shop.orders": {Targets: []string{"lake"}, Reason: "a user has asked for it"}}
	if err != nil || !reflect.DeepEqual(loads, want) {
		t.Errorf("got the loads %v: %v", loads, err)
	}
}

func TestStoredTablesOfLaterVersionAreRefused(t *testing.T) {
	if err := applyStored(nil, nil, []byte(`{"version": 4}`)); err == nil || !strings.Contains(err.Error(), "newer version") {
		t.Errorf("got %v", err)
	}
}

func TestAnUpgradeNotesOnceWhichRulesItHasCorrected(t *testing.T) {
	stored, err := os.ReadFile("testdata/replica-state-v1-corrected.json")
	if err != nil {
		t.Fatal(err)
	}
	c := &Catalog{bySerial: map[int64]*sourceTable{}, store: &tableStore{changed: map[int64]*sourceTable{}}}
	if err := applyStored(c.bySerial, nil, stored); err != nil {
		t.Fatal(err)
	}
	earlier, corrected, plain := c.bySerial[1], c.bySerial[2], c.bySerial[3]
	for _, table := range c.bySerial {
		table.projection = &rules.Projection{ConvertsBooleans: table != plain}
	}

	c.upgradeRules()

	if earlier.CorrectedMillis == 0 || plain.CorrectedMillis != 0 || len(c.store.changed) != 2 {
		t.Errorf("the tables of an earlier release are %+v and %+v, and %d are stored", earlier, plain, len(c.store.changed))
	}
	if corrected.CorrectedMillis != 5 || corrected.Departures.After(0) != "a" {
		t.Errorf("the table that was corrected before is %+v", corrected)
	}
}
