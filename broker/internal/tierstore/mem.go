package tierstore

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"slices"
	"sync"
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

// ErrLostResponse makes an operation of a Mem fail after it has had its effect, if the function of SetFault returns it.
var ErrLostResponse = errors.New("the request has timed out")

// Mem is a store in memory, for tests. The zero value is an empty one.
type Mem struct {
	mu        sync.Mutex
	objects   map[string][]byte
	fault     func(op Op, name string) error
	bytesRead int64
}

// SetFault sets a function that is called before each operation. If it returns an error, the operation fails with it.
func (m *Mem) SetFault(f func(op Op, name string) error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.fault = f
}

// Clone returns a copy of the objects.
func (m *Mem) Clone() *Mem {
	m.mu.Lock()
	defer m.mu.Unlock()
	return &Mem{objects: maps.Clone(m.objects)}
}

// Damage replaces an object by what change makes of a copy of it.
func (m *Mem) Damage(name string, change func([]byte) []byte) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.objects[name] = change(slices.Clone(m.objects[name]))
}

// BytesRead returns how many bytes ReadAt has returned.
func (m *Mem) BytesRead() int64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.bytesRead
}

// do calls run under the lock, unless the operation is to fail without an effect.
func (m *Mem) do(ctx context.Context, op Op, name string, run func() error) error {
	m.mu.Lock()
	fault := m.fault
	m.mu.Unlock()

	err := ctx.Err()
	if err == nil && fault != nil {
		err = fault(op, name)
	}
	if err != nil && !errors.Is(err, ErrLostResponse) {
		return err
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	if outcome := run(); err == nil {
		return outcome
	}
	return err
}

// Create implements Store.
func (m *Mem) Create(ctx context.Context, name string, content [][]byte) error {
	return m.do(ctx, OpCreate, name, func() error {
		if _, exists := m.objects[name]; exists {
			return fs.ErrExist
		}
		if m.objects == nil {
			m.objects = map[string][]byte{}
		}
		m.objects[name] = slices.Concat(content...)
		return nil
	})
}

// ReadAt implements Store.
func (m *Mem) ReadAt(ctx context.Context, name string, b []byte, offset int64) error {
	return m.do(ctx, OpRead, name, func() error {
		object, exists := m.objects[name]
		if !exists {
			return fs.ErrNotExist
		}
		if offset+int64(len(b)) > int64(len(object)) {
			return ErrTooShort
		}
		m.bytesRead += int64(copy(b, object[offset:]))
		return nil
	})
}

// List implements Store.
func (m *Mem) List(ctx context.Context) (map[string]int64, error) {
	sizes := map[string]int64{}
	return sizes, m.do(ctx, OpList, "", func() error {
		for name, object := range m.objects {
			sizes[name] = int64(len(object))
		}
		return nil
	})
}

// Delete implements Store.
func (m *Mem) Delete(ctx context.Context, name string) error {
	return m.do(ctx, OpDelete, name, func() error {
		delete(m.objects, name)
		return nil
	})
}

// URL implements Store.
func (m *Mem) URL() string { return "mem://" }

// Close implements Store.
func (m *Mem) Close() {}
