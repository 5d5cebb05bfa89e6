package documents

import (
	"slices"
	"sync"
)

const maxLeftOutKeys = 20

// LeftOutKeys names the documents that are too large. It is stored.
type LeftOutKeys struct {
	Keys    []string `json:"keys,omitempty"`     // as in "id=7"
	HasMore bool     `json:"has_more,omitempty"` // which are not known, so only a load can end this
}

// IsZero reports whether no document is left out.
func (k LeftOutKeys) IsZero() bool { return len(k.Keys) == 0 && !k.HasMore }

// Count returns how many documents are known to be left out. Those whose keys are not known count as one.
func (k LeftOutKeys) Count() int {
	if k.HasMore {
		return len(k.Keys) + 1
	}
	return len(k.Keys)
}

// LeftOut tracks which documents are too large. It is safe for concurrent use.
type LeftOut struct {
	mu       sync.Mutex
	now      LeftOutKeys
	onChange func(LeftOutKeys)
}

// NewLeftOut returns a tracker that begins with some keys. onChange may be nil, and must not use the tracker.
func NewLeftOut(keys LeftOutKeys, onChange func(LeftOutKeys)) *LeftOut {
	return &LeftOut{now: keys, onChange: onChange}
}

// Keys returns the present keys, which must not be changed.
func (l *LeftOut) Keys() LeftOutKeys {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.now
}

// Clear forgets all keys, before all documents are read again.
func (l *LeftOut) Clear() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.now.IsZero() {
		l.set(LeftOutKeys{})
	}
}

// Add adds the keys that another tracker has found.
func (l *LeftOut) Add(found LeftOutKeys) {
	for _, key := range found.Keys {
		l.note(true, func() string { return key })
	}

	l.mu.Lock()
	defer l.mu.Unlock()
	if found.HasMore && !l.now.HasMore {
		l.set(LeftOutKeys{Keys: l.now.Keys, HasMore: true})
	}
}

// note records how the size of a document has turned out. It calls keyOf only if that matters.
func (l *LeftOut) note(isTooLarge bool, keyOf func() string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	keys := l.now
	if !isTooLarge && len(keys.Keys) == 0 {
		return
	}

	key := keyOf()
	switch i := slices.Index(keys.Keys, key); {
	case isTooLarge == (i >= 0):
		return
	case !isTooLarge:
		keys.Keys = slices.Concat(keys.Keys[:i], keys.Keys[i+1:])
	case len(keys.Keys) < maxLeftOutKeys:
		keys.Keys = append(slices.Clip(keys.Keys), key)
	case keys.HasMore:
		return
	default:
		keys.HasMore = true
	}
	l.set(keys)
}

func (l *LeftOut) set(keys LeftOutKeys) {
	if l.now = keys; l.onChange != nil {
		l.onChange(keys)
	}
}
