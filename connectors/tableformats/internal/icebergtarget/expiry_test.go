package icebergtarget_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/apache/iceberg-go/catalog/hadoop"
	"github.com/apache/iceberg-go/table"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/tableformats/internal/tables"
	"github.com/penstockio/penstock/connectors/tableformats/internal/upkeep"
	"github.com/penstockio/penstock/internal/test/testenv"
)

// expectNoGarbage checks that the folder of a local table has exactly the files that its snapshots need. It reads all of those.
func expectNoGarbage(t *testing.T, of *tables.Table) {
	t.Helper()
	fs, err := of.FS(t.Context())
	must(t, err)
	needed := map[string]bool{}
	for _, s := range of.Metadata().Snapshots() {
		manifests, err := s.Manifests(t.Context(), fs)
		must(t, err)
		needed[tables.LocalFolder(s.ManifestList)] = true
		for _, m := range manifests {
			if needed[tables.LocalFolder(m.FilePath())] {
				continue
			}
			needed[tables.LocalFolder(m.FilePath())] = true
			for entry, err := range m.Entries(t.Context(), fs, true) {
				must(t, err)
				needed[tables.LocalFolder(entry.DataFile().FilePath())] = true
			}
		}
	}

	found, _ := filepath.Glob(filepath.Join(tables.LocalFolder(of.Location()), "*", of.FilePrefix()+"*"))
	for _, path := range found {
		if !needed[path] {
			t.Fatalf("no snapshot has the file %s", path)
		}
		delete(needed, path)
	}
	if len(needed) > 0 {
		t.Fatalf("these files are missing: %v", needed)
	}
}

func TestExpiryRemovesExactlyTheFilesThatNoSnapshotHas(t *testing.T) {
	seed := testenv.Seed(t)
	for _, version := range []int{2, 3} {
		t.Run(fmt.Sprint("version ", version), func(t *testing.T) {
			t.Parallel()
			random := rand.New(rand.NewPCG(seed, uint64(version)))
			p := newPartitioned(t, inFolder(t), "truncate(id, 4)", tableWith())
			change(t, p.load(), func(tx *table.Transaction) error { return tx.UpgradeFormatVersion(version) })

			for range 80 {
				if p.changeAtRandom(random); random.IntN(6) == 0 {
					p.expireAtRandom(random)
					expectNoGarbage(t, p.load())
				}
			}
		})
	}
}

// changeAtRandom commits rows, a compaction, a resync, a tag, a branch or a rollback.
func (p *partitioned) changeAtRandom(random *rand.Rand) {
	t, loaded := p.t, p.load()
	snapshots := loaded.Metadata().Snapshots()
	some, name := snapshots[random.IntN(len(snapshots))].SnapshotID, fmt.Sprint("ref", random.IntN(3))
	update := func(u table.Update) {
		other, err := hadoop.NewCatalog(t.Context(), "other", filepath.Dir(filepath.Dir(loaded.Location())), nil)
		must(t, err)
		_, _, err = other.CommitTable(t.Context(), loaded.Identifier(), nil, []table.Update{u})
		must(t, err)
	}

	switch n := random.IntN(20); {
	case n < 9:
		err := p.write(p.table, random.Int64N(4), 4+random.Int64N(4))
		if !errors.Is(err, replica.ErrNeedsLoad) { // after a rollback
			must(t, err)
		}
	case n < 12:
		_, err := upkeep.Compact(t.Context(), loaded, upkeep.Options{MaxBytes: 1 << 30})
		must(t, err)
	case n == 12:
		p.stage(p.table)
	case n == 13:
		p.resync(p.table)
	case n == 14:
		update(table.NewSetSnapshotRefUpdate(name, some, table.TagRef, 0, 0, 0))
	case n == 15:
		update(table.NewSetSnapshotRefUpdate(name+"-branch", some, table.BranchRef, 0, 0, 1+random.IntN(4)))
		branch, err := p.catalog.Load(t.Context(), "shop.t", name+"-branch")
		must(t, err)
		contents, err := branch.Contents(t.Context())
		must(t, err)
		_, err = branch.Commit(t.Context(), tables.Change{SnapshotID: tables.NewSnapshotID(), Removed: contents.All()})
		must(t, err)
	case n == 16:
		ancestors := loaded.Ancestors()
		update(table.NewSetSnapshotRefUpdate("main", ancestors[random.IntN(len(ancestors))].SnapshotID, table.BranchRef, 0, 0, 0))
	default:
		if name += []string{"", "-branch"}[random.IntN(2)]; loaded.SnapshotByName(name) != nil {
			update(table.NewRemoveSnapshotRefUpdate(name))
		}
	}
}

// expireAtRandom expires the snapshots up to about the time of one.
func (p *partitioned) expireAtRandom(random *rand.Rand) {
	var times []int64
	for _, s := range p.load().Metadata().Snapshots() {
		times = append(times, s.TimestampMs)
	}
	slices.Sort(times)
	age := time.Now().UnixMilli() - times[random.IntN(len(times))]
	must(p.t, p.load().Alter(p.t.Context(), nil, map[string]string{table.MaxSnapshotAgeMsKey: strconv.FormatInt(max(age, 0), 10)}))

	_, err := p.load().ExpireSnapshots(p.t.Context())
	must(p.t, err)
}

func TestExpiryReadsOnlyAboutOneFileForEachSnapshotThatGoes(t *testing.T) {
	const kept, expired = 30, 10
	r := newRemote(t, tables.Folder)
	p := newPartitioned(t, r.options, "", tableWith())
	for range kept + expired - 1 {
		must(t, p.write(p.table, 1))
	}
	properties := map[string]string{table.MaxSnapshotAgeMsKey: "0", table.MinSnapshotsToKeepKey: strconv.Itoa(kept)}
	must(t, p.load().Alter(t.Context(), nil, properties))

	got := r.during(func() {
		count, err := upkeep.ExpireSnapshots(t.Context(), p.load())
		if must(t, err); count != expired {
			t.Errorf("%d snapshots have expired, want %d", count, expired)
		}
	})

	if got.listings > 0 || got.writes != 2 || got.fileReads > expired+1 {
		t.Errorf("the expiry takes %+v", got)
	}
}
