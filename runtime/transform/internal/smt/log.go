package smt

import (
	"context"
	"log/slog"
	"time"
)

// logInterval is the least time between two messages with the same text.
const logInterval = time.Minute

// Logger is embedded in transforms that write messages about records.
type Logger struct {
	log     *slog.Logger
	written map[string]time.Time // by message
}

// SetLogger sets where the messages go. Until then they are dropped.
func (l *Logger) SetLogger(log *slog.Logger) {
	l.log, l.written = log, map[string]time.Time{}
}

// Log writes a message, unless it did so a short while ago. The message must be a constant.
func (l *Logger) Log(level slog.Level, message string, args ...any) {
	if l.log == nil || time.Since(l.written[message]) < logInterval {
		return
	}
	l.written[message] = time.Now()
	l.log.Log(context.Background(), level, message, args...)
}
