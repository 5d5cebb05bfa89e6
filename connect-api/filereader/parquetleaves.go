package filereader

import (
	"cmp"
	"errors"
	"io"

	"github.com/parquet-go/parquet-go"
)

// leafReader reads the values of one leaf column in a row group, row by row. The library's reader of whole rows would copy
// each value once more, and allocate each page of texts anew.
type leafReader struct {
	pages      parquet.Pages
	page       parquet.Page        // nil between pages
	values     parquet.ValueReader // of page
	isRepeated bool

	row     []parquet.Value // is valid until the next call of advance
	pending []parquet.Value // in buffer
	buffer  [128]parquet.Value
}

// advance reads the values of the next row.
func (l *leafReader) advance() error {
	if len(l.pending) == 0 {
		if err := l.fill(); err != nil || len(l.pending) == 0 {
			return cmp.Or(err, errors.New("a column has too few values"))
		}
	}

	if !l.isRepeated {
		l.row, l.pending = l.pending[:1], l.pending[1:]
		return nil
	}

	for l.row = l.row[:0]; ; {
		l.row, l.pending = append(l.row, l.pending[0]), l.pending[1:]
		if err := l.fill(); err != nil || len(l.pending) == 0 || l.pending[0].RepetitionLevel() == 0 {
			return err
		}
	}
}

// fill makes sure that some values are pending, unless the column has no more.
func (l *leafReader) fill() error {
	for len(l.pending) == 0 {
		if l.page == nil {
			page, err := l.pages.ReadPage()
			if errors.Is(err, io.EOF) {
				return nil
			} else if err != nil {
				return err
			}
			l.page, l.values, l.isRepeated = page, page.Values(), len(page.RepetitionLevels()) > 0 || l.isRepeated
		}

		switch n, err := l.values.ReadValues(l.buffer[:]); {
		case n > 0:
			l.pending = l.buffer[:n]
		case errors.Is(err, io.EOF):
			l.releasePage()
		default:
			return cmp.Or(err, io.ErrNoProgress)
		}
	}
	return nil
}

// releasePage lets the library use the memory of the page again. A list may span pages, so those are left to the garbage
// collector.
func (l *leafReader) releasePage() {
	if l.page != nil && !l.isRepeated {
		parquet.Release(l.page)
	}
	l.page, l.values = nil, nil
}

func (l *leafReader) close() {
	l.releasePage()
	_ = l.pages.Close() // nothing was written
}
