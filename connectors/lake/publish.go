package lake

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"

	"github.com/penstockio/penstock/connectors/lake/internal/store"
)

// nameTakenError means that another file has the name that a part should get.
type nameTakenError struct {
	path  string
	other *publishedFile // nil if it does not say what it holds
}

func (e *nameTakenError) Error() string {
	return fmt.Sprintf("%s is there already and holds other records: does another connector write here?", e.path)
}

// publish makes a closed file appear. If other records have its name, it gets a longer one. publish may be called again
// after an error.
func (f *file) publish(ctx context.Context, s store.Store) error {
	for {
		err := f.publishParts(ctx, s)
		taken, isTaken := errors.AsType[*nameTakenError](err)
		if !isTaken {
			return err
		}

		hasOtherOrigin := taken.other != nil && !taken.other.hasOriginOf(f.contents)
		if hasOtherOrigin && f.addHistoryToName(taken.other) {
			continue
		}
		if !f.addUniqueTagToName() {
			return err
		}
	}
}

// addHistoryToName adds the history of the topic to the file's name, and reports whether that has changed the name.
// other is the file that has the name.
func (f *file) addHistoryToName(other *publishedFile) bool {
	f.repeatsOffsets = f.repeatsOffsets || other.origin == f.origin && other.history != ""

	isChanged := f.name.history != f.history
	f.name.history = f.history
	return isChanged
}

// addUniqueTagToName adds the last offset to the file's name, and reports whether that has changed the name. A format
// whose files may not say what they hold also gets a hash of the bytes.
func (f *file) addUniqueTagToName() bool {
	if f.name.uniqueTag != "" {
		return false
	}

	f.name.uniqueTag = fmt.Sprintf("-%0*d", f.name.offsetDigits, f.last)
	if hash := f.parts[0].out.hash; hash != nil {
		f.name.uniqueTag += fmt.Sprintf("+%x", hash.Sum(nil)[:8])
	}
	return true
}

// publishParts publishes the side files, and then the values. So a file with values always has its side files (I7).
func (f *file) publishParts(ctx context.Context, s store.Store) error {
	for _, p := range slices.Backward(f.parts) {
		path := f.pathOf(p)
		if p.publishedAs == path {
			continue
		}

		err := p.out.upload.Publish(ctx, path, f.label())
		if errors.Is(err, fs.ErrExist) {
			err = f.checkIsSame(ctx, s, p)
		}
		if err != nil {
			return err
		}
		p.publishedAs = path
	}
	return nil
}

// checkIsSame returns a nameTakenError unless the file that has the name of a part holds the same records. It may have been
// published by another run, or by a request whose answer was lost.
func (f *file) checkIsSame(ctx context.Context, s store.Store, p *part) error {
	path := f.pathOf(p)
	other, err := lookUp(ctx, s, path, p.format.name)
	if err != nil {
		return err
	}

	isSame := other != nil && other.hasRecordsOf(f.contents)
	if isSame {
		f.found = other.contents
	}
	if other == nil && p.out.hash != nil {
		if isSame, err = hasBytesOf(ctx, s, path, &p.out); err != nil {
			return fmt.Errorf("reading file %s: %w", path, err)
		}
	}

	if !isSame {
		return &nameTakenError{path: path, other: other}
	}
	return nil
}

// hasBytesOf reports whether a published file has the bytes that were written to an output.
func hasBytesOf(ctx context.Context, s store.Store, path string, out *output) (_ bool, err error) {
	other, err := s.Open(ctx, path)
	if err != nil {
		return false, err
	}
	defer func() { err = errors.Join(err, other.Close()) }()
	if other.Size() != out.size {
		return false, nil
	}

	const requestBytes = 4 << 20 // each read of an object is a request
	otherHash := sha256.New()
	_, err = io.CopyBuffer(otherHash, io.NewSectionReader(other, 0, other.Size()), make([]byte, requestBytes))
	return bytes.Equal(otherHash.Sum(nil), out.hash.Sum(nil)), err
}
