package logging

import (
	"container/list"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/penstockio/penstock/rest/api"
)

// Limits of a ring, in bytes of memory.
const (
	maxRingSize      = 64 << 20
	maxConnectorSize = 2 << 20
	maxLineSize      = 64 << 10

	// What a line and each of its fields take besides their texts.
	lineOverhead  = 512
	fieldOverhead = 64
)

// Ring keeps the most recent lines that concern connectors. The zero value is ready, and safe for concurrent use.
type Ring struct {
	mu         sync.Mutex
	lines      list.List // of *keptLine, the oldest first
	size       int
	connectors map[string]*connectorLines
	lastTime   time.Time
}

// connectorLines are the lines of a ring that concern one connector.
type connectorLines struct {
	elements    []*list.Element // of Ring.lines, the oldest first
	size        int
	lastDropped time.Time
}

// keptLine is a line in a ring. It does not change after it was added.
type keptLine struct {
	api.LogLine
	level slog.Level
	size  int
}

// add adds a line, and gives it a time later than that of all others. So a time says exactly where a reader goes on.
func (r *Ring) add(line *keptLine) {
	r.mu.Lock()
	defer r.mu.Unlock()

	line.Time = time.Now().UTC()
	if !line.Time.After(r.lastTime) {
		line.Time = r.lastTime.Add(time.Nanosecond)
	}
	r.lastTime = line.Time

	c := r.linesOf(line.Connector)
	c.elements = append(c.elements, r.lines.PushBack(line))
	c.size += line.size
	r.size += line.size

	for c.size > maxConnectorSize {
		r.dropOldest(line.Connector)
	}
	for r.size > maxRingSize {
		r.dropOldest(r.lines.Front().Value.(*keptLine).Connector)
	}
}

func (r *Ring) linesOf(connector string) *connectorLines {
	if r.connectors == nil {
		r.connectors = map[string]*connectorLines{}
	}
	if r.connectors[connector] == nil {
		r.connectors[connector] = &connectorLines{}
	}
	return r.connectors[connector]
}

func (r *Ring) dropOldest(connector string) {
	c := r.connectors[connector]
	line := r.lines.Remove(c.elements[0]).(*keptLine)
	c.elements[0] = nil
	c.elements = c.elements[1:]

	c.lastDropped = line.Time
	c.size -= line.size
	r.size -= line.size
	if len(c.elements) == 0 {
		delete(r.connectors, connector)
	}
}

// Read returns the lines that fit the connector, task, level, time and limit of a query.
func (r *Ring) Read(query api.LogQuery) api.Logs {
	lowest, hasLevel := ParseLevel(query.Level)
	fits := func(line *keptLine) bool {
		fitsTask := query.Task == nil || line.Task != nil && *line.Task == *query.Task
		return fitsTask && (!hasLevel || line.level >= lowest)
	}

	r.mu.Lock()
	defer r.mu.Unlock()

	c := r.connectors[query.Connector]
	if c == nil {
		return api.Logs{}
	}

	logs := api.Logs{IsTruncated: c.lastDropped.After(query.Since)}
	for _, element := range slices.Backward(c.elements) {
		line := element.Value.(*keptLine)
		if !line.Time.After(query.Since) {
			break
		}
		if !fits(line) {
			continue
		}
		if len(logs.Lines) == query.Limit {
			logs.IsTruncated = true
			break
		}
		logs.Lines = append(logs.Lines, line.LogLine)
	}
	slices.Reverse(logs.Lines)
	return logs
}
