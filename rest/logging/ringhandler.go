package logging

import (
	"context"
	"fmt"
	"iter"
	"log/slog"
	"slices"
	"strconv"
	"strings"
)

// The attributes that say what a line is about. If a line has one twice, the first counts, so that a plugin cannot write
// into the log of another connector.
const (
	connectorKey = "connector"
	taskKey      = "task"
)

// ringHandler adds the lines that name a connector to a ring.
type ringHandler struct {
	ring   *Ring
	attrs  []slog.Attr
	prefix string // of further attributes: the names of their groups
}

// Handler returns a handler that fills the ring. It does not filter by level.
func (r *Ring) Handler() slog.Handler { return ringHandler{ring: r} }

func (h ringHandler) Enabled(context.Context, slog.Level) bool { return true }

func (h ringHandler) WithAttrs(attrs []slog.Attr) slog.Handler { return h.with(slices.Values(attrs)) }

func (h ringHandler) with(attrs iter.Seq[slog.Attr]) ringHandler {
	h.attrs = slices.Clip(h.attrs)
	for a := range attrs {
		h.attrs = append(h.attrs, slog.Attr{Key: h.prefix + a.Key, Value: a.Value})
	}
	return h
}

func (h ringHandler) WithGroup(name string) slog.Handler {
	h.prefix += name + "."
	return h
}

func (h ringHandler) Handle(_ context.Context, record slog.Record) error {
	attrs := h.with(record.Attrs).attrs
	connector := firstValue(attrs, connectorKey)
	if connector == "" {
		return nil
	}

	line := &keptLine{level: record.Level, size: lineOverhead}
	line.Level = LevelName(record.Level)
	line.Connector = line.take(connector)
	line.Message = line.take(record.Message)
	if task, err := strconv.Atoi(firstValue(attrs, taskKey)); err == nil && task >= 0 {
		line.Task = &task
	}

	line.Fields = map[string]string{}
	for _, a := range attrs {
		isField := a.Key != connectorKey && a.Key != taskKey && a.Key != NameKey
		if isField && line.size < maxLineSize {
			line.size += fieldOverhead
			line.Fields[line.take(a.Key)] = line.take(a.Value.Resolve().String())
		}
	}

	h.ring.add(line)
	return nil
}

func firstValue(attrs []slog.Attr, key string) string {
	for _, a := range attrs {
		if a.Key == key {
			return a.Value.String()
		}
	}
	return ""
}

// take counts a text as part of the line, and returns a copy of as much as fits. The text itself may be part of a larger
// one, which it would keep in memory.
func (l *keptLine) take(text string) string {
	if room := max(maxLineSize-l.size, 0); len(text) > room {
		text = fmt.Sprintf("%s… (%d bytes)", strings.ToValidUTF8(text[:room], ""), len(text))
	}
	l.size += len(text)
	return strings.Clone(text)
}
