package group

import (
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"golang.org/x/time/rate"
)

// A group is stored as a whole, so a small request to join can make the broker write megabytes. These bytes count for the
// user who has joined last. A user who has caused too many can't join for a moment, and clients try again by themselves.
const (
	recordBytesASecond = 1 << 20
	recordBytesAtOnce  = 8 * maxGroupBytes
	maxRatedUsers      = 10_000 // tokens can name any number
)

// writeRates has how much each user may still make the coordinator write. It is safe for concurrent use.
type writeRates struct {
	mu     sync.Mutex
	byUser map[string]*rate.Limiter
}

func (w *writeRates) of(user string) *rate.Limiter {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.byUser[user] == nil {
		if w.byUser == nil || len(w.byUser) >= maxRatedUsers {
			w.byUser = map[string]*rate.Limiter{}
		}
		w.byUser[user] = rate.NewLimiter(recordBytesASecond, recordBytesAtOnce)
	}
	return w.byUser[user]
}

// count notes that a record was written for a user, which is empty for a super user.
func (w *writeRates) count(user string, bytes int) {
	if user != "" {
		w.of(user).ReserveN(time.Now(), bytes)
	}
}

// check returns an error if a user has to wait before the next join.
func (w *writeRates) check(user string) error {
	if user != "" && w.of(user).Tokens() < 0 {
		return fmt.Errorf("%w: user %s joins large groups so often that storing them takes more than %d MiB a second: %w",
			ErrLimit, user, recordBytesASecond>>20, kerr.CoordinatorLoadInProgress)
	}
	return nil
}
