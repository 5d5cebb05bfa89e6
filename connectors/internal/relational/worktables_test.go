package relational

import (
	"testing"

	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/sourcedb"
)

func settingsFor(t *testing.T, namespace string, raw map[string]string) *Settings {
	t.Helper()
	raw["topic.prefix"] = "test"
	cfg, err := cdc.NormalizeModes[cdc.Config](raw)
	if err != nil {
		t.Fatal(err)
	}

	s, err := NewSettings(cfg, namespace)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestWorkTablesAreKnownByTheirNames(t *testing.T) {
	const uuid = "0123456789abcdef0123456789abcdef"
	for namespace, tables := range map[string]map[string]bool{
		"database": {
			"_t_new": true, "___t_old": true, "_t_gho": true, "_t_ghc": true, "_t_20260101120000_del": true,
			"_t_chkpnt": true, "_t_old_20260101_120000": true, "_spirit_sentinel": true,
			"lhmn_t": true, "lhma_2026_01_01_12_00_00_123_t": true, "__osc_chg_t": true,
			"_vt_vrp_" + uuid + "_20260101120000_": true, "_vt_HOLD_" + uuid + "_20260101120000": true,
			"_01234567_89ab_cdef_0123_456789abcdef_20260101120000_vrepl": true,

			"t_new": false, "t_old": false, "_new": false, "_prisma_migrations": false, "_vt_notes": false, "tmp_16384": false,
		},
		"schema": {
			"tmp_16384": true, "pgosc_st_t_0a1b2c": true, "pgosc_op_table_t": true, "_pgroll_del_t": true,

			"table_16384": false, "tmp_2026": false, "_t_new": false,
		},
	} {
		s := settingsFor(t, namespace, map[string]string{})
		for name, want := range tables {
			if got := s.IsWorkTable(sourcedb.TableID{Namespace: "shop", Name: name}); got != want {
				t.Errorf("%s in a %s: got %t, want %t", name, namespace, got, want)
			}
		}
	}
}

func TestWildcardDoesNotNameAWorkTable(t *testing.T) {
	for pattern, want := range map[string]bool{
		``: false, `.*`: false, `shop\..*`: false, `shop\.\w+`: false, `shop\..*orders.*`: false, `shop\..*_new`: false,
		`shop._orders_new`: true, `.*\._orders_new`: true, `shop\.(orders|_orders_new)`: true, `shop\._.*_new`: true,
	} {
		s := settingsFor(t, "database", map[string]string{"table.include.list": pattern})

		if got := s.CapturesTable(sourcedb.TableID{Namespace: "shop", Name: "_orders_new"}); got != want {
			t.Errorf("%s: got %t, want %t", pattern, got, want)
		}
	}
}
