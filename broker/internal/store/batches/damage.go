package batches

import (
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"

	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/internal/index"
)

// MaxDamagedPlaces bounds how many damaged places are remembered.
const MaxDamagedPlaces = 64

// Damage remembers which places of the logs do not hold what was written there. Nothing stops because of them: whoever
// needs what was there gets an error. It is safe for concurrent use.
type Damage struct {
	path   string // of the data directory
	logger *slog.Logger

	mu     sync.Mutex
	places map[place]commitlog.Damage
}

type place struct {
	file string
	from int64
}

// NewDamage returns an empty list for a data directory.
func NewDamage(path string, logger *slog.Logger) *Damage {
	return &Damage{path: path, logger: logger, places: map[place]commitlog.Damage{}}
}

// Note remembers a damaged place, and logs it the first time.
func (d *Damage) Note(found commitlog.Damage) {
	d.mu.Lock()
	defer d.mu.Unlock()

	at := place{found.File, found.From}
	if _, known := d.places[at]; known || len(d.places) >= MaxDamagedPlaces {
		return
	}
	d.places[at] = found
	d.logger.Error("the log is damaged; what is there can't be read",
		"file", found.File, "from", found.From, "to", found.To, "reason", found.Reason)
}

// NoteUnreadable reports whether err means that a batch is damaged or missing, not that reading failed. If so, it
// remembers the place.
func (d *Damage) NoteUnreadable(err error, e *index.Entry) bool {
	if err == nil {
		return false
	}
	found := commitlog.Damage{From: e.Position, To: e.Position + commitlog.FrameSize(e.Size)}

	var corrupt *commitlog.CorruptError
	switch {
	case errors.As(err, &corrupt):
		found.File, found.Reason = corrupt.File, corrupt.Reason
	case errors.Is(err, commitlog.ErrGone):
		found.File, found.Reason = d.path, "no segment holds it"
	default:
		return false
	}
	d.Note(found)
	return true
}

// Replace forgets all places but those that a scrub has found, and those in files that it did not check. So damage in
// segments that were deleted since is forgotten.
func (d *Damage) Replace(found []commitlog.Damage, uncheckedFiles []string) {
	d.mu.Lock()
	defer d.mu.Unlock()

	maps.DeleteFunc(d.places, func(at place, _ commitlog.Damage) bool { return !slices.Contains(uncheckedFiles, at.file) })
	for _, x := range found {
		if len(d.places) < MaxDamagedPlaces {
			d.places[place{x.File, x.From}] = x
		}
	}
}

// Count returns how many places are known.
func (d *Damage) Count() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return len(d.places)
}

// Err returns an error that names one of the places, nil if nothing is damaged.
func (d *Damage) Err() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, x := range d.places {
		return fmt.Errorf("%d damaged places in the log, one of them: %s; stop the broker and run `penstock log verify`",
			len(d.places), x)
	}
	return nil
}
