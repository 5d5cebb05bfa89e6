package registry

import (
	"context"

	"github.com/penstockio/penstock/runtime/schemas"
)

// LastIDStore keeps the highest id of the default context outside of the registry's topic. If that topic is deleted, or
// restored from an older backup, its ids must not be given again: records that were written before would be read with
// other schemas, and could have the values of one column in another.
type LastIDStore interface {
	// Load returns the stored id, or 0 if there is none.
	Load(ctx context.Context) (int, error)

	// Raise stores an id unless it knows a higher one.
	Raise(ctx context.Context, id int) error
}

// KeepLastIDIn makes the registry use a store. Call it before any other method.
func (r *Registry) KeepLastIDIn(store LastIDStore) { r.lastIDs = store }

// SkipIDsUpTo makes new schemas get ids above one, in all contexts.
func (r *Registry) SkipIDsUpTo(id int) { r.view.skippedIDs.Store(int64(id)) }

// skipLostIDs makes sure that ids which the topic has lost are not given again.
func (r *Registry) skipLostIDs(ctx context.Context) error {
	if r.lastIDs == nil {
		return nil
	}

	// An id is stored after its schema was written. So the topic is read second, and must have it then.
	stored, err := r.lastIDs.Load(ctx)
	if err != nil {
		return schemas.Errorf(schemas.StoreFailed, "Nothing was changed: reading the last id of a schema: %v", err)
	}
	if err := r.readToEnd(ctx); err != nil {
		return err
	}

	r.view.mu.Lock()
	defer r.view.mu.Unlock()
	if c := r.view.ensureContext(DefaultContext); c.lastID < stored {
		r.log.Error("the schema registry's topic has lost schemas; records with their ids can't be read until they are imported",
			"topic", r.spec.Name, "first_lost_id", c.lastID+1, "last_lost_id", stored)
		c.lastID = stored
	}
	return nil
}

// storeLastID saves an id of the default context in the LastIDStore. Call it before a client gets the id.
func (r *Registry) storeLastID(ctx context.Context, subject subjectName, id int) error {
	if r.lastIDs == nil || subject.context != DefaultContext {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, changeTimeout)
	defer cancel()
	if err := r.lastIDs.Raise(ctx, id); err != nil {
		return schemas.Errorf(schemas.StoreFailed,
			"The schema is registered, but repeat the request: storing its id: %v", err)
	}
	return nil
}
