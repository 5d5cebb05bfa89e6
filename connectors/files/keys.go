package files

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/maphash"
	"io"
	"os"
	"strings"

	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/filereader"
	"github.com/penstockio/penstock/connect-api/sourcedb"
)

// Nothing keeps the key that a rule names unique in files. Targets would each treat a repeated key in their own way, so a table
// is checked before it is loaded. A first pass writes a hash of each key into a temporary file, in which repeated hashes are then
// found one share at a time. Only if there are any, a second pass compares the keys that have them, and finds their rows.

// maxHashes is about how many hashes are in memory at once.
const maxHashes = 1 << 20

// rowPlace is where a row is in the files of a table.
type rowPlace struct {
	file inboxFile
	row  int64 // counted from 1, without the header
}

func (p rowPlace) String() string {
	return fmt.Sprintf("row %d of file %s%s", p.row, p.file.name, describePart(p.file.part))
}

// keyScan calls each with the key of every row that a table sends.
type keyScan func(each func(key []byte, at rowPlace) error) error

// checkKey returns an error of the content if a row of a table lacks its key, or if two rows have the same one.
func (t *tables) checkKey(table *table) error {
	columns, encode := t.replicas.KeyOf(table.id)
	if encode == nil || table.hasUniqueKeys {
		return nil
	}

	err := t.findKeyErrors(t.ctx, table, columns, encode)
	table.hasUniqueKeys = err == nil
	return err
}

// checkKeyInBackground is like checkKey, but returns sourcedb.ErrNotReady while it reads a large table.
func (t *tables) checkKeyInBackground(table *table) error {
	columns, encode := t.replicas.KeyOf(table.id)
	if encode == nil || table.hasUniqueKeys {
		return nil
	}

	err := t.passes.run(table, &table.keyPass, func(ctx context.Context) error {
		return t.findKeyErrors(ctx, table, columns, encode)
	})
	table.hasUniqueKeys = err == nil
	return err
}

func (s *settings) findKeyErrors(ctx context.Context, table *table, columns []string, encode cdc.KeyFunc) error {
	first, second, err := findRepeatedKey(maxHashes, func(each func([]byte, rowPlace) error) error {
		var key []byte
		for _, f := range table.files {
			at := rowPlace{file: f}
			err := scan{s, table}.readFile(ctx, f, func(_ *sourcedb.Table, row *sourcedb.Row) (err error) {
				var isSent bool
				at.row++
				if key, isSent, err = encode(key[:0], row); err != nil {
					return &filereader.Error{Err: fmt.Errorf("row %d: %w. Correct the file or the rule's key", at.row, err)}
				}
				if !isSent {
					return nil
				}
				return each(key, at)
			})
			if err != nil {
				return s.explain(ctx, f, err)
			}
		}
		return nil
	})
	if err != nil || second.row == 0 {
		return err
	}

	return &filereader.Error{Err: fmt.Errorf("the key (%s) of table %s is not unique: %s has the same key as %s. "+
		"Remove one of the rows, or correct the rule's key", strings.Join(columns, ", "), table.id, second, first)}
}

// findRepeatedKey returns two rows with the same key, or zero values.
func findRepeatedKey(shareSize int64, scan keyScan) (first, second rowPlace, err error) {
	spool, err := os.CreateTemp("", "penstock-keys-")
	if err != nil {
		return first, second, fmt.Errorf("checking the key: %w. Set TMPDIR to a folder that can be written", err)
	}
	defer spool.Close()
	_ = os.Remove(spool.Name()) // so that it does not outlast a crash

	seed, out := maphash.MakeSeed(), bufio.NewWriter(spool)
	var rows int64
	err = scan(func(key []byte, _ rowPlace) error {
		rows++
		_, err := out.Write(binary.LittleEndian.AppendUint64(out.AvailableBuffer(), maphash.Bytes(seed, key)))
		return err
	})
	if err := errors.Join(err, out.Flush()); err != nil {
		return first, second, err
	}

	suspects, err := repeatedHashes(spool, rows, uint64(rows/shareSize+1))
	if err != nil || len(suspects) == 0 {
		return first, second, err
	}

	seen := map[string]rowPlace{}
	err = scan(func(key []byte, at rowPlace) error {
		if second.row != 0 || !suspects[maphash.Bytes(seed, key)] {
			return nil
		}
		if earlier, isSeen := seen[string(key)]; isSeen {
			first, second = earlier, at
		}
		seen[string(key)] = at
		return nil
	})
	return first, second, err
}

// repeatedHashes returns some of the hashes that a file has more than once. They are too many to all be mere collisions, unless
// they are all that there are.
func repeatedHashes(spool io.ReaderAt, count int64, shares uint64) (map[uint64]bool, error) {
	const enough, hashBytes = 32, 8
	repeated, isSeen := map[uint64]bool{}, map[uint64]bool{}
	for share := range shares {
		clear(isSeen)
		in := bufio.NewReaderSize(io.NewSectionReader(spool, 0, count*hashBytes), 64<<10)
		var encoded [hashBytes]byte
		for range count {
			if _, err := io.ReadFull(in, encoded[:]); err != nil {
				return nil, err
			}
			hash := binary.LittleEndian.Uint64(encoded[:])
			if hash%shares != share {
				continue
			}

			if isSeen[hash] {
				repeated[hash] = true
			}
			if isSeen[hash] = true; len(repeated) == enough {
				return repeated, nil
			}
		}
	}
	return repeated, nil
}
