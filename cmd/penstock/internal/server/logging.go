package server

import (
	"cmp"
	"fmt"
	"log/slog"
	"os"
	"strings"

	"github.com/penstockio/penstock/internal/limits/shorten"
	"github.com/penstockio/penstock/rest/logging"
)

// loggerNames are the loggers that every node has. In addition, each connector has one of its own: "connector."
// followed by its name.
var loggerNames = []string{
	"broker",
	"connector",
	"kafka",
	"rest",
	"runtime",
	"schemas",
	"worker",
	"worker.group",
	"worker.herder",
	"worker.topics",
}

// newLogger returns a logger that writes to stderr and to a ring. With the levels, which it also returns, the level of
// this logger and of each of its descendants can be changed while the process runs.
func newLogger(level, format string, ring *logging.Ring) (*slog.Logger, *logging.Levels, error) {
	rootLevel, ok := logging.ParseLevel(level)
	if !ok {
		return nil, nil, fmt.Errorf("log.level %q must be trace, debug, info, warn, error or off", level)
	}
	levels := logging.New(rootLevel, loggerNames...)

	options := &slog.HandlerOptions{Level: logging.Trace, ReplaceAttr: tidyAttribute}
	var stderr slog.Handler
	switch strings.ToLower(format) {
	case "text":
		stderr = slog.NewTextHandler(os.Stderr, options)
	case "json":
		stderr = slog.NewJSONHandler(os.Stderr, options)
	default:
		return nil, nil, fmt.Errorf("log.format %q must be text or json", format)
	}
	return slog.New(levels.Handler(slog.NewMultiHandler(stderr, ring.Handler()))), levels, nil
}

// maxLoggedBytes limits each text in a line of the log. Clients and records choose parts of many.
const maxLoggedBytes = 32 << 10

// tidyAttribute shortens a long text. It also gives a level its name in Java's loggers, since slog has none for TRACE.
func tidyAttribute(groups []string, a slog.Attr) slog.Attr {
	switch value := a.Value.Any().(type) {
	case slog.Level:
		if len(groups) == 0 && a.Key == slog.LevelKey {
			a.Value = slog.StringValue(logging.LevelName(value))
		}
	case string, error:
		a.Value = slog.StringValue(shorten.Middle(fmt.Sprint(value), maxLoggedBytes, " […] "))
	}
	return a
}

// logLevelRequested changes the level of a logger because a user has asked all workers of the group for it. If the user has
// asked a worker of Kafka Connect, the logger or the level may not exist here. Then nothing changes.
func (n *node) logLevelRequested(logger, levelName string) {
	level, ok := logging.ParseLevel(levelName)
	logger = cmp.Or(logging.Counterpart(logger, level), logger)
	if !ok || !n.levels.Exists(logger) {
		n.log.Info("a requested log level means nothing here", "name", logger, "level", levelName)
		return
	}

	n.log.Info("the level of a logger and its descendants changes, as requested for all workers",
		"name", logger, "level", levelName)
	if _, err := n.levels.Set(logger, level); err != nil {
		n.log.Warn("a requested log level can't be set", "name", logger, "level", levelName, "error", err)
	}
}
