package keyindex

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/objstorage/objstorageprovider"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/penstockio/penstock/connectors/tableformats/internal/rows"
	"github.com/penstockio/penstock/connectors/tableformats/internal/sorting"
)

// Many keys come at once when an index is built, and after a compaction. Written one by one, each would cost a lookup at a random
// place, and Pebble would copy it several times on its way through the levels. So they are sorted first, merged with the places that
// the index has in one pass, and handed to Pebble as finished tables.

const (
	minBulkRows = 200_000
	tableBytes  = 32 << 20
	ingestName  = "ingest.tmp"
)

// addFiles adds the keys of some files at once.
func (x *Index[F]) addFiles(ctx context.Context, t *Table[F], files []F, progress func(F)) error {
	sorter := &sorting.Sorter{Folder: x.store.folder}
	defer sorter.Close()

	first := x.state.LastFile + 1
	var place []byte
	for f := range t.inTurn(files) {
		progress(f)
		x.state.LastFile++
		number, deleted := x.state.LastFile, t.Deleted(f)
		err := t.ReadKeys(ctx, f, func(position uint32, key rows.Row) error {
			if x.build.giveWay(); deleted.Contains(position) {
				return nil
			}
			place = appendPlace(place[:0], number, position)
			return sorter.Add(ctx, key, place)
		})
		if err != nil {
			return err
		}
		x.files[number] = indexedFile[F]{f, deleted}
	}

	// A table is durable at once, so the numbers of its files must be too (I2).
	if err := errors.Join(x.saveState(), x.store.flush(ctx)); err != nil {
		return err
	}
	if err := errors.Join(x.ingest(ctx, sorter), x.saveState()); err != nil {
		return err
	}
	for i, f := range files {
		if err := x.db.Set(x.key('f', []byte(f.FilePath())), binary.AppendUvarint(nil, first+uint64(i)), pebble.NoSync); err != nil {
			return err
		}
	}
	return nil
}

// ingest adds sorted places to those that their keys have.
func (x *Index[F]) ingest(ctx context.Context, sorter *sorting.Sorter) (err error) {
	it, err := x.iterate('k')
	if err != nil {
		return err
	}
	out := &tableWriter{store: x.store}
	defer func() { err = errors.Join(err, it.Close(), out.discard()) }()

	key, hasKeys := x.key('k', nil), it.First()
	start := len(key)
	var places []byte
	keep := func(file uint64, position uint32) { places = appendPlace(places, file, position) }

	err = sorter.Drain(ctx, func(next, place []byte) (err error) {
		if x.build.giveWay(); !bytes.Equal(next, key[start:]) {
			if err := out.set(ctx, key, places); err != nil {
				return err
			}

			isKnown := false
			if key, places = append(key[:start], next...), places[:0]; hasKeys {
				isKnown, err = x.visitPlaces(it, key, keep)
			}
			if !isKnown {
				x.state.Keys++
			}
		}
		places = append(places, place...)
		return err
	})
	if err != nil {
		return err
	}
	return errors.Join(out.set(ctx, key, places), out.end(ctx))
}

// tableWriter writes ascending keys into tables, and has Pebble ingest each.
type tableWriter struct {
	store  *Store
	writer *sstable.Writer // nil between tables
	size   int
}

func (w *tableWriter) path() string { return filepath.Join(w.store.folder, ingestName) }

// set adds a key, unless it has no places.
func (w *tableWriter) set(ctx context.Context, key, places []byte) error {
	if len(places) == 0 {
		return nil
	}
	if w.writer == nil {
		file, err := vfs.Default.Create(w.path(), vfs.WriteCategoryUnspecified)
		if err != nil {
			return err
		}
		options := sstable.WriterOptions{TableFormat: w.store.db.TableFormat()}
		w.writer, w.size = sstable.NewWriter(objstorageprovider.NewFileWritable(file), options), 0
	}

	if err := w.writer.Set(key, places); err != nil {
		return err
	}
	if w.size += len(key) + len(places); w.size < tableBytes {
		return nil
	}
	return w.end(ctx)
}

func (w *tableWriter) end(ctx context.Context) error {
	writer := w.writer
	if writer == nil {
		return nil
	}

	w.writer = nil
	if err := writer.Close(); err != nil {
		return err
	}
	return w.store.db.Ingest(ctx, []string{w.path()})
}

// discard removes a table that was not ingested.
func (w *tableWriter) discard() error {
	if w.writer != nil {
		_ = w.writer.Close() // it is of no use
	}
	if err := os.Remove(w.path()); !errors.Is(err, os.ErrNotExist) {
		return err
	}
	return nil
}
