package control

import (
	"fmt"
	"slices"
	"time"

	"github.com/penstockio/penstock/rest/api"
)

// EventLog finds out what has happened to the tables of a pipeline, by comparing each status with the one before. It keeps
// the latest [api.MaxTableEvents] events. The zero value is ready. It is not safe for concurrent use.
type EventLog struct {
	tables map[Key]observedTable
	events []api.TableEvent // the oldest first
}

type observedTable struct{ name, state, cause string }

// Observe adds the events that have led to a status.
func (l *EventLog) Observe(status api.PipelineStatus, now time.Time) {
	add := func(key Key, table observedTable, kind string) {
		l.events = append(l.events, api.TableEvent{
			At:       now,
			Pipeline: status.Name,
			Table:    table.name,
			Target:   key.Target,
			Kind:     kind,
			Cause:    fmt.Sprintf("%.500s", table.cause),
		})
	}

	present := make(map[Key]observedTable, len(l.tables))
	for _, table := range status.Tables {
		for _, target := range status.Targets {
			state, isKept := table.Targets[target.Name]
			if !isKept {
				continue
			}

			key := Key{target.Name, table.Topic}
			before, after := l.tables[key], observedTable{table.Name, state.State, state.Cause}
			switch {
			case after.state == api.TableLoading: // neither a first load nor a restart is an event
				after.state = before.state
			case after.state == before.state:
			case after.state == api.TableStreaming && before.state == api.TableResyncing:
				add(key, observedTable{name: table.Name}, api.TableResynced)
			case before.state == "" && (after.state == api.TableStreaming || after.state == api.TableDropped):
			default:
				add(key, after, after.state)
			}
			present[key] = after
		}
	}

	// A connector that has just started lists no tables yet.
	isListed := status.Source.HasListed && !slices.ContainsFunc(status.Targets, func(t api.PipelineConnector) bool {
		return !t.HasListed
	})
	for key, before := range l.tables {
		if _, isPresent := present[key]; isPresent {
			continue
		}
		if !isListed {
			present[key] = before
		} else if before.state != api.TableDropped {
			add(key, observedTable{name: before.name, cause: "it is no longer part of the pipeline"}, api.TableDropped)
		}
	}

	l.tables = present
	if extra := len(l.events) - api.MaxTableEvents; extra > 0 {
		l.events = slices.Clone(l.events[extra:])
	}
}

// Events returns the events, the latest first.
func (l *EventLog) Events() []api.TableEvent {
	events := slices.Clone(l.events)
	slices.Reverse(events)
	return events
}
