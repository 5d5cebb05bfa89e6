package lograte

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"golang.org/x/time/rate"
)

// PerSecond is how many lines of one kind are logged in a second on average, and at once.
const PerSecond = 3

// Limiter limits the lines of one kind. The zero value is ready to use. It is safe for concurrent use.
type Limiter struct {
	mu      sync.Mutex
	lines   *rate.Limiter
	skipped int // since the last line that was logged
}

// Log writes a line, unless there have been too many of its kind. The line says how many were skipped
// since the one before it.
func (l *Limiter) Log(to *slog.Logger, level slog.Level, message string, args ...any) {
	ctx := context.Background()
	if !to.Enabled(ctx, level) {
		return
	}
	if skipped, ok := l.next(time.Now()); ok {
		to.Log(ctx, level, message, append(args, "alike_not_logged", skipped)...)
	}
}

// next reports whether one more line may be logged, and how many were skipped before it.
func (l *Limiter) next(now time.Time) (skipped int, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()

	if l.lines == nil {
		l.lines = rate.NewLimiter(PerSecond, PerSecond)
	}
	if !l.lines.AllowN(now, 1) {
		l.skipped++
		return 0, false
	}

	skipped, l.skipped = l.skipped, 0
	return skipped, true
}

// Skipped returns how many lines were skipped since the last one that was logged. Only tests call it.
func (l *Limiter) Skipped() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.skipped
}
