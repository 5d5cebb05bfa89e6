package host

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
)

// logPluginLine logs a line that a plugin has written. If it is a JSON object, as loggers write them, its
// level, message and other members are used. Any other line is logged as a message. It returns the line as
// text for people.
func logPluginLine(log *slog.Logger, line []byte) string {
	members, isJSON := parseLogLine(line)
	if !isJSON {
		log.Info(string(line))
		return string(line)
	}

	// The names are those of hclog, slog and other loggers. The worker's log has a time of its own.
	level := removeString(members, "@level", "level")
	message := removeString(members, "@message", "msg", "message")
	removeString(members, "@timestamp", "time", "timestamp")

	text := message
	attrs := make([]any, 0, len(members))
	for _, name := range slices.Sorted(maps.Keys(members)) {
		attrs = append(attrs, slog.Any(strings.TrimPrefix(name, "@"), members[name]))
		switch members[name].(type) {
		case string, json.Number, bool:
			text += fmt.Sprintf(" %s=%v", name, members[name])
		}
	}
	log.Log(context.Background(), parseLevel(level), message, attrs...)
	return text
}

// parseLogLine returns the members of a line that is one JSON object.
func parseLogLine(line []byte) (members map[string]any, isJSON bool) {
	if line[0] != '{' {
		return nil, false
	}
	d := json.NewDecoder(bytes.NewReader(line))
	d.UseNumber() // a float64 would change large offsets and ids
	err := d.Decode(&members)
	return members, err == nil && d.InputOffset() == int64(len(line))
}

// removeString removes the first of the members that is a string, and returns it.
func removeString(members map[string]any, names ...string) string {
	for _, name := range names {
		if value, ok := members[name].(string); ok {
			delete(members, name)
			return value
		}
	}
	return ""
}

func parseLevel(name string) slog.Level {
	switch strings.ToLower(name) {
	case "trace", "debug":
		return slog.LevelDebug
	case "warn", "warning":
		return slog.LevelWarn
	case "error", "fatal", "panic":
		return slog.LevelError
	}
	return slog.LevelInfo
}
