package control

import "time"

// The leader stores the time before which a source has captured all changes. Without that record, a restart would reset the lag
// of a source that is down.

// captureStoreInterval is how far that time moves before it is stored again. After a crash, the lag may be wrong by this much
// until the source is read again.
const captureStoreInterval = 30 * time.Second

// ResumeLags returns what a new leader knows before its first measurement. stored is zero if no time was stored.
func ResumeLags(stored, now time.Time) Lags {
	if stored.IsZero() {
		return Lags{}
	}
	return Lags{at: now, capturedUntil: earliest(stored, now)}
}

// CaptureToStore returns the time before which the source has captured all changes, and reports whether it should replace the
// stored time.
func (l Lags) CaptureToStore(stored time.Time) (until time.Time, isDue bool) {
	if l.capturedUntil.IsZero() {
		return time.Time{}, false
	}

	// The time can also move back, since a task that has just started does not know yet how far behind it is.
	moved := l.capturedUntil.Sub(stored).Abs()
	if l.isReading {
		return l.capturedUntil, moved >= captureStoreInterval
	}
	return l.capturedUntil, moved >= time.Second // the lag counts from this time now, so it should be exact
}
