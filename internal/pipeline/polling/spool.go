package polling

import (
	"bufio"
	"encoding/binary"
	"io"
	"os"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// spool keeps rows in a file without a name, which a crash does not leave behind. The zero value is empty.
type spool struct {
	file   *os.File // nil before the first row
	out    *bufio.Writer
	rows   int
	record []byte // reused
}

func (s *spool) add(r hashedRow) (err error) {
	if s.file == nil {
		if s.file, err = os.CreateTemp(hashesFolder(), "rows-*"); err != nil {
			return err
		}
		if err := os.Remove(s.file.Name()); err != nil {
			return err
		}
		s.out = bufio.NewWriter(s.file)
	}

	s.record = binary.BigEndian.AppendUint64(s.record[:0], r.hash)
	for _, part := range [][]byte{r.storedKey, r.row.Row, r.row.Originals} {
		s.record = connectapi.AppendBytes(s.record, part)
	}

	s.rows++
	_, _ = s.out.Write(binary.AppendUvarint(s.out.AvailableBuffer(), uint64(len(s.record)))) // the next call repeats an error
	_, err = s.out.Write(s.record)
	return err
}

// all yields the rows in their order. Each is valid until the next one.
func (s *spool) all(yield func(hashedRow, error) bool) {
	if s.rows == 0 {
		return
	}
	err := s.out.Flush()
	if err == nil {
		_, err = s.file.Seek(0, io.SeekStart)
	}
	if err != nil {
		yield(hashedRow{}, err)
		return
	}

	in := bufio.NewReader(s.file)
	for range s.rows {
		if row, err := s.read(in); !yield(row, err) || err != nil {
			return
		}
	}
}

func (s *spool) read(from *bufio.Reader) (r hashedRow, _ error) {
	const hashBytes = 8
	size, err := binary.ReadUvarint(from)
	if err != nil {
		return r, err
	}
	s.record = slices.Grow(s.record[:0], int(size))[:size]
	if _, err := io.ReadFull(from, s.record); err != nil {
		return r, err
	}

	in := connectapi.NewReader(s.record[hashBytes:])
	r.hash, r.storedKey, r.row.Row, r.row.Originals = binary.BigEndian.Uint64(s.record), in.Bytes(), in.Bytes(), in.Bytes()
	return r, in.Err()
}

func (s *spool) close() {
	if s.file != nil {
		_ = s.file.Close() // its content is no longer needed
	}
}
