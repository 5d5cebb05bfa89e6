package files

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
	other *Published // nil if it does not say what it holds
}

func (e *nameTakenError) Error() string {
	return fmt.Sprintf("%s is there already and holds other records: does another connector write here?", e.path)
}

// Publish makes a closed file appear. If other records have its name, it gets a longer one. It may be called again
// after an error.
func (f *File) Publish(ctx context.Context) error {
	for {
		err := f.publishParts(ctx)
		taken, isTaken := errors.AsType[*nameTakenError](err)
		if !isTaken {
			return err
		}

		hasOtherOrigin := taken.other != nil && !taken.other.hasOriginOf(f.Contents)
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
func (f *File) addHistoryToName(other *Published) bool {
	f.RepeatsOffsets = f.RepeatsOffsets || other.Origin == f.Origin && other.History != ""

	isChanged := f.Name.History != f.History
	f.Name.History = f.History
	return isChanged
}

// addUniqueTagToName adds the last offset to the file's name, and reports whether that has changed the name. A format
// whose files may not say what they hold also gets a hash of the bytes.
func (f *File) addUniqueTagToName() bool {
	if f.Name.UniqueTag != "" {
		return false
	}

	f.Name.UniqueTag = fmt.Sprintf("-%0*d", f.Name.OffsetDigits, f.Last)
	if hash := f.parts[0].out.hash; hash != nil {
		f.Name.UniqueTag += fmt.Sprintf("+%x", hash.Sum(nil)[:8])
	}
	return true
}

// publishParts publishes the side files, and then the values. So a file with values always has its side files (I2).
func (f *File) publishParts(ctx context.Context) error {
	for _, p := range slices.Backward(f.parts) {
		path := f.pathOf(p)
		if p.publishedAs == path {
			continue
		}

		err := p.out.upload.Publish(ctx, path, f.Label())
		if errors.Is(err, fs.ErrExist) {
			err = f.checkIsSame(ctx, p)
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
func (f *File) checkIsSame(ctx context.Context, p *part) error {
	path := f.pathOf(p)
	other, err := LookUp(ctx, f.store, path, p.format.Name)
	if err != nil {
		return err
	}

	isSame := other != nil && other.hasRecordsOf(f.Contents)
	if isSame {
		f.Found = other.Contents
	}
	if other == nil && p.out.hash != nil {
		if isSame, err = hasBytesOf(ctx, f.store, path, &p.out); err != nil {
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
