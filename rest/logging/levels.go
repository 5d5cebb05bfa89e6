package logging

import (
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/penstockio/penstock/internal/kafkaconnect"
)

// Root is the name of the logger from which all others descend.
const Root = "root"

// Callers of the REST interface can give a level to loggers with any name. These limits keep them from using up memory.
const (
	maxLoggers    = 1000 // that have a level of their own
	maxNameLength = 256
)

// Levels of Java's loggers for which slog has no name.
const (
	Trace = slog.LevelDebug - 4
	Fatal = slog.LevelError + 4
	Off   = slog.Level(1 << 20)
)

var levelsByName = map[string]slog.Level{
	"ALL":   Trace,
	"TRACE": Trace,
	"DEBUG": slog.LevelDebug,
	"INFO":  slog.LevelInfo,
	"WARN":  slog.LevelWarn,
	"ERROR": slog.LevelError,
	"FATAL": Fatal,
	"OFF":   Off,
}

// ParseLevel returns the level with a name of Java's loggers, in upper or lower case.
func ParseLevel(name string) (level slog.Level, ok bool) {
	level, ok = levelsByName[strings.ToUpper(name)]
	return level, ok
}

// LevelName returns the name that a level has in Java's loggers.
func LevelName(level slog.Level) string {
	switch {
	case level <= Trace:
		return "TRACE"
	case level >= Off:
		return "OFF"
	case level >= Fatal:
		return "FATAL"
	}
	return level.String()
}

// Level is the level of a logger.
type Level struct {
	slog.Level
	Changed time.Time // zero if it has not been changed since the process started
}

// Levels holds the levels of a process's loggers. It is safe for concurrent use.
type Levels struct {
	components []string

	// explicit holds the loggers that were given a level. The map is replaced, never changed, so that a
	// logger can ask for its level without a lock and without allocating.
	explicit atomic.Pointer[map[string]slog.Level]

	mu      sync.Mutex // held while levels change
	changed map[string]time.Time
}

// New returns Levels in which every logger has the level rootLevel. components are the loggers that exist from the
// start. All other loggers descend from one of them.
func New(rootLevel slog.Level, components ...string) *Levels {
	l := &Levels{components: components, changed: map[string]time.Time{}}
	l.explicit.Store(&map[string]slog.Level{Root: rootLevel})
	return l
}

// effective returns the level of a logger: its own, or that of the nearest ancestor that has one.
func (l *Levels) effective(name string) slog.Level {
	explicit := *l.explicit.Load()
	hasOnlyRoot := len(explicit) == 1 // as long as nobody has changed a level; this saves looking for ancestors
	for !hasOnlyRoot && name != "" {
		if level, ok := explicit[name]; ok {
			return level
		}
		parentEnd := max(strings.LastIndexByte(name, '.'), 0)
		name = name[:parentEnd]
	}
	return explicit[Root]
}

// normalize returns the name under which a logger is kept. Java accepts "root" in any case.
func normalize(name string) string {
	if strings.EqualFold(name, Root) {
		return Root
	}
	return name
}

// Exists reports whether a name can be that of a logger: a component, a descendant of one, or one that was given a level.
func (l *Levels) Exists(name string) bool {
	name = normalize(name)
	if _, ok := (*l.explicit.Load())[name]; ok {
		return true
	}
	return slices.ContainsFunc(l.components, func(component string) bool { return isWithin(name, component) })
}

// IsUsed reports whether anything logs under a name, or below it.
func (l *Levels) IsUsed(name string) bool {
	name = normalize(name)
	isRelated := func(component string) bool { return isWithin(name, component) || isWithin(component, name) }
	return slices.ContainsFunc(l.components, isRelated)
}

// Counterpart returns the logger that stands for one of Java, or "". There is none for a level above INFO: people
// silence single classes with that, and must not lose the log of all connectors.
func Counterpart(name string, level slog.Level) string {
	isRelated := func(pkg string) bool { return isWithin(name, pkg) || isWithin(pkg, name) }
	if level > slog.LevelInfo || name == Root || !slices.ContainsFunc(kafkaconnect.JavaLoggers, isRelated) {
		return ""
	}
	return "connector"
}

// isWithin reports whether a logger is ancestor or one of its descendants.
func isWithin(name, ancestor string) bool {
	return ancestor == Root || name == ancestor || strings.HasPrefix(name, ancestor+".")
}

// Get returns the level of a logger: its own, or that of the nearest ancestor that has one.
func (l *Levels) Get(name string) Level {
	l.mu.Lock()
	defer l.mu.Unlock()

	name = normalize(name)
	return Level{l.effective(name), l.changed[name]}
}

// Explicit returns the loggers that have a level of their own.
func (l *Levels) Explicit() map[string]Level {
	l.mu.Lock()
	defer l.mu.Unlock()

	out := map[string]Level{}
	for name, level := range *l.explicit.Load() {
		out[name] = Level{level, l.changed[name]}
	}
	return out
}

// Set gives a level to a logger and to all its descendants that are components or have a level of their own.
// It does the same for the logger's [Counterpart]. It returns their names, sorted.
func (l *Levels) Set(name string, level slog.Level) ([]string, error) {
	name = normalize(name)
	if name == "" || len(name) > maxNameLength {
		return nil, fmt.Errorf("a logger's name has 1 to %d bytes, not %d", maxNameLength, len(name))
	}

	l.mu.Lock()
	defer l.mu.Unlock()

	explicit := maps.Clone(*l.explicit.Load())
	if _, ok := explicit[name]; !ok && len(explicit) >= maxLoggers {
		return nil, errors.New("too many loggers have a level of their own: give one to a common ancestor, such as connector")
	}

	affected, counterpart := map[string]bool{name: true}, Counterpart(name, level)
	for _, other := range slices.AppendSeq(slices.Clone(l.components), maps.Keys(explicit)) {
		if isWithin(other, name) || counterpart != "" && isWithin(other, counterpart) {
			affected[other] = true
		}
	}

	now := time.Now()
	for logger := range affected {
		explicit[logger] = level
		l.changed[logger] = now
	}
	l.explicit.Store(&explicit)

	return slices.Sorted(maps.Keys(affected)), nil
}
