package server

import (
	"errors"
	"log/slog"
	"strings"
	"testing"
)

func TestLongTextsAreShortenedInTheLog(t *testing.T) {
	var log strings.Builder
	logger := slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{ReplaceAttr: tidyAttribute}))
	long := strings.Repeat("x", 1<<20)

	logger.Warn(long, "name", long, "error", errors.New(long))

	if log.Len() > 4*maxLoggedBytes || !strings.Contains(log.String(), "level=WARN") {
		t.Errorf("the line has %d bytes: %.100s", log.Len(), log.String())
	}
}
