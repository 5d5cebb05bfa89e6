package pipeline

import "time"

// captureStoreInterval is how often the time up to which a source has captured all changes is stored while it advances. After a
// crash, the lag may be too high by this much until the source is read again.
const captureStoreInterval = 30 * time.Second

// ResumeLags returns what a new leader knows before its first measurement. stored is the last result of [Lags.CaptureToStore], or zero.
func ResumeLags(stored, now time.Time) Lags {
	if stored.IsZero() {
		return Lags{}
	}
	return Lags{at: now, capturedUntil: earliest(stored, now)}
}

// CaptureToStore returns the time before which the source has captured all changes, and reports whether it should replace the stored
// one. A time that has stopped advancing is stored once more, since the lag counts from it.
func (l Lags) CaptureToStore(stored time.Time) (until time.Time, isDue bool) {
	isNewer := l.capturedUntil.Sub(stored) >= time.Second
	isOld := l.at.Sub(stored) >= captureStoreInterval
	return l.capturedUntil, isNewer && isOld
}
