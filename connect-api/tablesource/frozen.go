package tablesource

import (
	"context"
	"crypto/rand"
	"errors"
	"sync"

	"github.com/penstockio/penstock/internal/wait"
)

// The snapshot of a [Freezer] belongs to one session. A copy runs its task and its readers in one process, so they share
// that snapshot by taking turns with the session.

// frozenSources has the open sources of this process, by the names of their snapshots.
var frozenSources sync.Map

var errSnapshotLost = errors.New("the copy has lost its snapshot. Run the copy again")

// frozenSource is a frozen [Source] that several sessions can use at the same time. It remembers the catalog, which can't
// change. Otherwise the task could wait for its turn behind a read whose rows wait for the task.
type frozenSource struct {
	ctx    context.Context // for all calls, since a source may lose its snapshot when one reader cancels a query
	turn   wait.Mutex
	source Source // nil when it is closed

	remembered sync.Map
}

// frozenOwner is the session that keeps a frozenSource open.
type frozenOwner struct {
	*frozenSource
	snapshot string
	cancel   context.CancelFunc
}

// shareSnapshot lets other sessions use the source of a frozen one, and returns a name for joinSnapshot.
func (s *session) shareSnapshot() string {
	ctx, cancel := context.WithCancel(s.ctx)
	owner := frozenOwner{&frozenSource{ctx: ctx, turn: wait.NewMutex(), source: s.source}, rand.Text(), cancel}
	frozenSources.Store(owner.snapshot, owner.frozenSource)
	s.source = owner
	return owner.snapshot
}

// joinSnapshot replaces the source of a session by a shared one.
func (s *session) joinSnapshot(name string) error {
	shared, isOpen := frozenSources.Load(name)
	if !isOpen {
		return errSnapshotLost
	}
	s.close()
	s.source = shared.(*frozenSource)
	return nil
}

func (o frozenOwner) Close() error {
	frozenSources.Delete(o.snapshot)
	o.cancel()
	return o.use(context.Background(), func(s Source) error {
		o.source = nil
		return s.Close()
	})
}

func (*frozenSource) Close() error { return nil }

func (f *frozenSource) use(ctx context.Context, call func(Source) error) error {
	if err := f.turn.Lock(ctx); err != nil {
		return err
	}
	defer f.turn.Unlock()

	if f.source == nil {
		return errSnapshotLost
	}
	return call(f.source)
}

// remember returns the result of the first successful call with a key.
func remember[T any](f *frozenSource, key any, call func(Source) (T, error)) (T, error) {
	once, _ := f.remembered.LoadOrStore(key, sync.OnceValues(func() (result T, _ error) {
		err := f.use(f.ctx, func(s Source) (err error) {
			result, err = call(s)
			return err
		})
		if err != nil {
			f.remembered.Delete(key)
		}
		return result, err
	}))
	return once.(func() (T, error))()
}

func (f *frozenSource) Tables(context.Context) ([]Name, error) {
	return remember(f, "tables", func(s Source) ([]Name, error) { return s.Tables(f.ctx) })
}

func (f *frozenSource) Views(context.Context) ([]Name, error) {
	return remember(f, "views", func(s Source) ([]Name, error) {
		if querier, ok := s.(Querier); ok {
			return querier.Views(f.ctx)
		}
		return nil, nil
	})
}

func (f *frozenSource) DefineQuery(name Name, text string) {
	type queryName Name
	_, _ = remember(f, queryName(name), func(s Source) (none struct{}, _ error) { // Describe repeats an error
		if querier, ok := s.(Querier); ok {
			querier.DefineQuery(name, text)
		}
		return none, nil
	})
}

func (f *frozenSource) Describe(_ context.Context, name Name) (Table, error) {
	return remember(f, name, func(s Source) (Table, error) { return s.Describe(f.ctx, name) })
}

func (f *frozenSource) NextKey(ctx context.Context, t Table, after Key, rows int) (key Key, _ error) {
	err := f.use(ctx, func(s Source) (err error) {
		if splitter, ok := s.(Splitter); ok {
			key, err = splitter.NextKey(f.ctx, t, after, rows)
		}
		return err
	})
	return key, err
}

func (f *frozenSource) Read(ctx context.Context, t Table, r Range, emit func(Row) error) error {
	return f.use(ctx, func(s Source) error { return s.Read(f.ctx, t, r, emit) })
}
