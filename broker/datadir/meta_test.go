package datadir

import (
	"flag"
	"log/slog"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/broker/disk"
)

var update = flag.Bool("update", false, "rewrite golden files")

func quiet() *slog.Logger { return slog.New(slog.DiscardHandler) }

func TestMetaGolden(t *testing.T) {
	m := Meta{
		Format:             1,
		Incompatible:       []string{},
		ReadOnlyCompatible: []string{},
		Compatible:         []string{"later-hint"},
		ClusterUUID:        UUID{1},
		LogUUID:            UUID{2},
		NodeID:             1,
		NodeUUID:           UUID{3},
		History:            4,
		Epoch:              5,
	}
	got, err := m.encode()
	if err != nil {
		t.Fatal(err)
	}

	const path = "testdata/meta.json"
	if *update {
		if err := os.WriteFile(path, got, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if string(got) != string(want) {
		t.Fatalf("the format changed:\n%s\nwas:\n%s", got, want)
	}
}

// TestForeignMetaIsRefused: what a newer version, or a careless hand, leaves in the directory is refused by name.
func TestForeignMetaIsRefused(t *testing.T) {
	golden, err := os.ReadFile("testdata/meta.json")
	if err != nil {
		t.Fatal(err)
	}

	for _, c := range []struct{ name, from, to, want string }{
		{"as it is", "", "", ""},
		{"incompatible feature", `"incompatible": []`, `"incompatible": ["tiered-extents"]`, `"tiered-extents"`},
		{"feature for writers", `"read_only_compatible": []`, `"read_only_compatible": ["lanes"]`, `"lanes"`},
		{"compatible feature", `"later-hint"`, `"a", "b"`, ""},
		{"format", `"format": 1`, `"format": 2`, "its format is 2"},
		{"no json", "{", "(", "meta"},
		{"no log uuid", `"02000000000000000000000000000000"`, `"00000000000000000000000000000000"`, "log_uuid"},
		{"short uuid", `"02000000000000000000000000000000"`, `"02"`, "32 hexadecimal digits"},
	} {
		t.Run(c.name, func(t *testing.T) {
			d := disk.NewMem()
			content := strings.Replace(string(golden), c.from, c.to, 1)
			if err := disk.WriteAtomic(d, "/data/meta", []byte(content)); err != nil {
				t.Fatal(err)
			}

			dir, err := Open("/data", Options{Disk: d}, quiet(), nil)

			if c.want != "" {
				if err == nil || !strings.Contains(err.Error(), c.want) {
					t.Fatalf("the error is %v, want it to name %s", err, c.want)
				}
				return
			}
			if err != nil {
				t.Fatal(err)
			}
			if err := dir.Close(); err != nil {
				t.Fatal(err)
			}
		})
	}
}

func TestLogWithoutMetaIsRefused(t *testing.T) {
	d := disk.NewMem()
	if _, err := d.Create("/data/log/00000000000000000000.log"); err != nil {
		t.Fatal(err)
	}

	_, err := Open("/data", Options{Disk: d}, quiet(), nil)

	if err == nil || !strings.Contains(err.Error(), "meta") {
		t.Fatalf("the error is %v, want it to name the missing file", err)
	}
}

func TestTwoRestoresInOneMinuteGetDifferentLeaderEpochs(t *testing.T) {
	epochAt := func(second int) int32 {
		d := &Dir{options: Options{Now: func() time.Time { return time.Date(2026, 1, 1, 0, 0, second, 0, time.UTC) }}}
		d.BeginLeaderEpoch()
		return d.Meta.LeaderEpoch
	}

	if first, second := epochAt(1), epochAt(2); first >= second {
		t.Errorf("the epochs are %d and %d", first, second)
	}
}

func TestOptionsAreChecked(t *testing.T) {
	for _, o := range []Options{
		{SegmentBytes: 8 << 20},
		{SegmentBytes: 8 << 20, MaxMessageBytes: 3 << 20},
		{TailBytes: 1000},
	} {
		if err := o.Complete(); err == nil {
			t.Errorf("%+v passed", o)
		}
	}

	var o Options
	if err := o.Complete(); err != nil || o.SegmentBytes != 256<<20 {
		t.Fatalf("defaults are %+v: %v", o, err)
	}
}
