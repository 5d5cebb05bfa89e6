// Package memorystore is a tierstore.Store for tests. It keeps its objects in memory, and can fail.
package memorystore

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"slices"
	"sync"

	"github.com/penstockio/penstock/internal/objstore"
)

// Op is an operation of a Store.
type Op string

// The operations.
const (
	OpCreate Op = "put"
	OpRead   Op = "get"
	OpList   Op = "list"
	OpDelete Op = "delete"
)

// ErrLostResponse makes an operation of a Store fail after it has had its effect, if the function of SetFault returns it.
var ErrLostResponse = errors.New("the request has timed out")

// Store is a store in memory. The zero value is an empty one.
type Store struct {
	mu        sync.Mutex
	objects   map[string][]byte
	fault     func(op Op, name string) error
	bytesRead int64
}

// SetFault sets a function that is called before each operation. If it returns an error, the operation fails with it.
func (s *Store) SetFault(f func(op Op, name string) error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.fault = f
}

// Clone returns a copy of the objects.
func (s *Store) Clone() *Store {
	s.mu.Lock()
	defer s.mu.Unlock()
	return &Store{objects: maps.Clone(s.objects)}
}

// Damage replaces an object by what change makes of a copy of it.
func (s *Store) Damage(name string, change func([]byte) []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.objects[name] = change(slices.Clone(s.objects[name]))
}

// BytesRead returns how many bytes ReadAt has returned.
func (s *Store) BytesRead() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.bytesRead
}

// do calls run under the lock, unless the operation is to fail without an effect.
func (s *Store) do(ctx context.Context, op Op, name string, run func() error) error {
	s.mu.Lock()
	fault := s.fault
	s.mu.Unlock()

	err := ctx.Err()
	if err == nil && fault != nil {
		err = fault(op, name)
	}
	if err != nil && !errors.Is(err, ErrLostResponse) {
		return err
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	if outcome := run(); err == nil {
		return outcome
	}
	return err
}

// Create implements tierstore.Store.
func (s *Store) Create(ctx context.Context, name string, content [][]byte) error {
	return s.do(ctx, OpCreate, name, func() error {
		if _, exists := s.objects[name]; exists {
			return fs.ErrExist
		}
		if s.objects == nil {
			s.objects = map[string][]byte{}
		}
		s.objects[name] = slices.Concat(content...)
		return nil
	})
}

// ReadAt implements tierstore.Store.
func (s *Store) ReadAt(ctx context.Context, name string, b []byte, offset int64) error {
	return s.do(ctx, OpRead, name, func() error {
		object, exists := s.objects[name]
		if !exists {
			return fs.ErrNotExist
		}
		if offset+int64(len(b)) > int64(len(object)) {
			return objstore.ErrTooShort
		}
		s.bytesRead += int64(copy(b, object[offset:]))
		return nil
	})
}

// List implements tierstore.Store.
func (s *Store) List(ctx context.Context) (map[string]int64, error) {
	sizes := map[string]int64{}
	return sizes, s.do(ctx, OpList, "", func() error {
		for name, object := range s.objects {
			sizes[name] = int64(len(object))
		}
		return nil
	})
}

// Delete implements tierstore.Store.
func (s *Store) Delete(ctx context.Context, name string) error {
	return s.do(ctx, OpDelete, name, func() error {
		delete(s.objects, name)
		return nil
	})
}

// KeepsVersions implements tierstore.Store.
func (*Store) KeepsVersions() bool { return false }

// URL implements tierstore.Store.
func (s *Store) URL() string { return "mem://" }

// Close implements tierstore.Store.
func (s *Store) Close() {}
