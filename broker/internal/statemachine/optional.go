package statemachine

import "github.com/penstockio/penstock/broker/internal/index"

// OptionalKeys are the Keys of a state machine that snapshots leave out while it has none.
type OptionalKeys struct{ Keys }

// IsEmpty reports whether there is no key.
func (k OptionalKeys) IsEmpty(at *index.Snapshot) (bool, error) {
	for _, prefix := range k.Prefixes {
		it, err := at.Iter(index.PrefixRange(prefix))
		if err != nil {
			return false, err
		}
		hasKey := it.First()
		if err := it.Close(); err != nil || hasKey {
			return false, err
		}
	}
	return true, nil
}
