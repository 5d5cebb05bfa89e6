package childkeys

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connectors/mysql/internal/charset"
)

// Each key of the cache begins with the serial of a table in four bytes, and with a section in two:
//
//	serial, 0,     the row's key                           the row's other columns
//	serial, n + 1, the folded columns of index n, the key  nothing
//	0,      0,     serial                                  the table as JSON

const (
	// The entries of an index come in no order, so each file that Pebble flushes overlaps all others, and compactions take most
	// of the time of a fill. Large batches and many overlapping files make them rare.
	batchBytes       = 4 << 20
	overlappingFiles = 16

	memTableBytes = 8 << 20
	blockBytes    = 8 << 20

	// candidatesAtOnce is how many keys a search holds while their rows are changed.
	candidatesAtOnce = 1000

	// stampFile exists only while the cache is closed, and says which position it has.
	stampFile = "STAMP"

	// cacheVersion changes with the form of the keys, which includes how texts are folded.
	cacheVersion = 2
)

// cache has the rows of a store, and finds them by their foreign keys.
type cache struct {
	folder string
	nonce  string
	db     *pebble.DB
	batch  *pebble.Batch
	err    error // the first one

	key, value []byte // reused
}

type stamp struct {
	Version int    `json:"version"`
	Nonce   string `json:"nonce"` // no two caches have the same key of encryption
	Chain   Chain  `json:"chain"`
}

// openCache opens the cache in a folder if that is at the position, and otherwise makes an empty one.
func openCache(cfg Config) (_ *cache, isCurrent bool, _ error) {
	var found stamp
	path := filepath.Join(cfg.Folder, stampFile)
	text, err := os.ReadFile(path)
	isStamped := err == nil && json.Unmarshal(text, &found) == nil && found.Version == cacheVersion

	wanted := cfg.Position.Chain
	if isStamped && found.Chain.ID == wanted.ID && bytes.Equal(found.Chain.Tag, wanted.Tag) && os.Remove(path) == nil {
		c, err := openDatabase(cfg, found.Nonce)
		if err == nil {
			return c, true, nil
		}
		cfg.Log.Warn("the cached keys of child rows are discarded", "folder", cfg.Folder, "error", err)
	}

	if err := errors.Join(os.RemoveAll(cfg.Folder), os.MkdirAll(cfg.Folder, 0o700)); err != nil {
		return nil, false, err
	}
	c, err := openDatabase(cfg, rand.Text())
	return c, false, err
}

func openDatabase(cfg Config, nonce string) (*cache, error) {
	block, err := deriveKey(cfg, "cache "+nonce)
	if err != nil {
		return nil, err
	}

	db, err := pebble.Open(cfg.Folder, &pebble.Options{
		FS:                    encryptedFS{vfs.Default, block},
		FormatMajorVersion:    pebble.FormatFlushableIngest,
		DisableWAL:            true,
		MemTableSize:          memTableBytes,
		CacheSize:             blockBytes + 2*memTableBytes, // Pebble takes memtables out of it
		L0CompactionThreshold: overlappingFiles,
		L0StopWritesThreshold: 100,
		MaxOpenFiles:          256,
		Logger:                logger{cfg.Log},
		EventListener:         &pebble.EventListener{DataCorruption: func(pebble.DataCorruptionInfo) {}}, // the read fails
	})
	if err != nil {
		return nil, err
	}
	return &cache{folder: cfg.Folder, nonce: nonce, db: db, batch: db.NewBatch()}, nil
}

type logger struct{ log *slog.Logger }

func (logger) Infof(string, ...any) {}

// Errorf leaves out the arguments, among which may be keys.
func (l logger) Errorf(format string, _ ...any) {
	l.log.Warn("the cache of child rows has a problem", "problem", format)
}

func (logger) Fatalf(format string, _ ...any) {
	panic(fmt.Sprint("caching the keys of child rows: ", format))
}

// close closes the cache. With a position, it can be opened again there.
func (c *cache) close(at *Position) error {
	if at == nil {
		return errors.Join(c.db.Close(), os.RemoveAll(c.folder))
	}

	if err := errors.Join(c.writeBatch(), c.db.Flush(), c.db.Close()); err != nil {
		return err
	}
	text, _ := json.Marshal(stamp{cacheVersion, c.nonce, at.Chain}) // texts and numbers always can be
	return os.WriteFile(filepath.Join(c.folder, stampFile), text, 0o600)
}

func (c *cache) note(err error) error {
	c.err = cmp.Or(c.err, err)
	return c.err
}

// writeBatch makes all changes visible to reads.
func (c *cache) writeBatch() error {
	if !c.batch.Empty() {
		_ = c.note(c.batch.Commit(pebble.NoSync))
		c.batch.Reset()
	}
	return c.err
}

func appendSection(dst []byte, serial uint32, section int) []byte {
	return binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint32(dst, serial), uint16(section))
}

func keyOfTable(serial uint32) []byte {
	return binary.BigEndian.AppendUint32(appendSection(nil, 0, 0), serial)
}

func (c *cache) saveTable(serial uint32, encoded []byte) {
	_ = c.note(c.batch.Set(keyOfTable(serial), encoded, nil))
}

func (c *cache) removeTable(t *Table) {
	c.truncate(t)
	_ = c.note(c.batch.Delete(keyOfTable(t.Serial), nil))
}

func (c *cache) truncate(t *Table) {
	_ = c.note(c.batch.DeleteRange(appendSection(nil, t.Serial, 0), appendSection(nil, t.Serial+1, 0), nil))
}

// changeRow adds or removes a row with its entries in the indexes.
func (c *cache) changeRow(t *Table, row Row, isAdded bool) {
	change := func(value []byte) {
		if isAdded {
			_ = c.note(c.batch.Set(c.key, value, nil))
		} else {
			_ = c.note(c.batch.Delete(c.key, nil))
		}
	}

	key := row[:t.Layout.KeySize]
	c.key, c.value = appendRow(appendSection(c.key[:0], t.Serial, 0), key), appendRow(c.value[:0], row[len(key):])
	change(c.value)

	for index, columns := range t.Layout.Indexes {
		if values := pick(row, columns); !hasNull(values) {
			c.key = appendRow(appendIndexed(c.key[:0], t, index, values), key)
			change(nil)
		}
	}
	if c.batch.Len() >= batchBytes {
		_ = c.writeBatch()
	}
}

// appendIndexed appends the start of the keys under which an index has some values. Texts that a collation may take for equal
// have the same start.
func appendIndexed(dst []byte, t *Table, index int, values Row) []byte {
	dst = appendSection(dst, t.Serial, index+1)
	for i, column := range t.Layout.Indexes[index] {
		name := t.Layout.Columns[column].Charset
		if name == "" {
			dst = connectapi.AppendBlob(dst, values[i])
			continue
		}

		text, _ := charset.AppendUTF8([]byte{}, name, values[i]) // a table with an unknown character set has no layout
		dst = append(dst, tablescan.TupleOf(text).FoldWidely()...)
	}
	return dst
}

// scan calls each with the entries that have a prefix, from a key on, until it returns false.
func (c *cache) scan(prefix, from []byte, each func(key, value []byte) bool) error {
	if err := c.writeBatch(); err != nil {
		return err
	}

	end := bytes.Clone(prefix)
	for end[len(end)-1] == 0xff { // no serial has only such bytes
		end = end[:len(end)-1]
	}
	end[len(end)-1]++

	entries, err := c.db.NewIter(&pebble.IterOptions{LowerBound: prefix, UpperBound: end})
	if err != nil {
		return c.note(err)
	}
	for isValid := entries.SeekGE(from); isValid && each(entries.Key()[len(prefix):], entries.Value()); {
		isValid = entries.Next()
	}
	return c.note(entries.Close())
}

func (c *cache) eachTable(each func(encoded []byte) error) error {
	var failure error
	prefix := appendSection(nil, 0, 0)
	err := c.scan(prefix, prefix, func(_, value []byte) bool {
		failure = each(value)
		return failure == nil
	})
	return cmp.Or(err, failure)
}

// eachRow calls each with all rows of a table. A row is valid during the call.
func (c *cache) eachRow(t *Table, each func(Row) error) error {
	var row Row
	var failure error
	prefix := appendSection(nil, t.Serial, 0)
	err := c.scan(prefix, prefix, func(key, value []byte) bool {
		row = decodeRow(decodeRow(row[:0], key), value)
		failure = each(row)
		return failure == nil
	})
	return cmp.Or(err, failure)
}

// eachCandidate calls each with the rows that may have some values in an index. It may change any rows.
func (c *cache) eachCandidate(t *Table, index int, values Row, each func(Row) error) error {
	prefix := appendIndexed(nil, t, index, values)
	for from := prefix; ; {
		var keys [][]byte
		err := c.scan(prefix, from, func(key, _ []byte) bool {
			keys = append(keys, bytes.Clone(key))
			return len(keys) < candidatesAtOnce
		})
		if err != nil {
			return err
		}

		for _, key := range keys {
			row, err := c.row(t, key)
			if row != nil {
				err = each(row)
			}
			if err != nil {
				return err
			}
		}
		if len(keys) < candidatesAtOnce {
			return nil
		}
		from = append(append(bytes.Clone(prefix), keys[len(keys)-1]...), 0)
	}
}

// row returns the row with an encoded key, or nil if there is none.
func (c *cache) row(t *Table, key []byte) (Row, error) {
	if err := c.writeBatch(); err != nil {
		return nil, err
	}

	value, closer, err := c.db.Get(append(appendSection(c.key[:0], t.Serial, 0), key...))
	if errors.Is(err, pebble.ErrNotFound) {
		return nil, nil
	} else if err != nil {
		return nil, c.note(err)
	}
	return decodeRow(decodeRow(nil, key), bytes.Clone(value)), closer.Close()
}
