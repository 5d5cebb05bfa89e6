package topics

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/penstockio/penstock/runtime/kafka/table"
)

// Event buses are records of the config topic, as pipelines are. The key of a bus is "penstock-bus-<name>", and those of
// its parts go on with a slash. The view has only the names. See docs/internals/formats/event-bus.md.
const busPrefix = "penstock-bus-"

// BusNames returns the names of all event buses.
func (c *Config) BusNames() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Collect(maps.Keys(c.buses))
}

// applyBus returns a change if a bus was created or deleted.
func (c *Config) applyBus(key string, value []byte) *Change {
	if strings.Contains(key, "/") || c.buses[key] == (value != nil) {
		return nil
	}

	if value == nil {
		delete(c.buses, key)
	} else {
		c.buses[key] = true
	}
	return &Change{Kind: BusesChanged}
}

// PutBusRecords writes records of event buses, whose keys lack their prefix, in one transaction with the configurations
// of connectors. A nil configuration deletes its connector.
func (w *ConfigWriter) PutBusRecords(ctx context.Context, ofBuses []table.Record, connectors map[string]map[string]string) error {
	var records []table.Record
	for _, r := range ofBuses {
		records = append(records, table.Record{Key: append([]byte(busPrefix), r.Key...), Value: r.Value})
	}

	for name, config := range connectors {
		key := []byte(connectorPrefix + name)
		if present, _ := w.config.Get(name); config == nil {
			records = append(records, table.Record{Key: key}, table.Record{Key: []byte(targetStatePrefix + name)})
		} else if !maps.Equal(present.Config, config) {
			records = append(records, table.Record{Key: key, Value: encodeProperties(config)})
		}
	}
	return w.exclusive.WriteApplied(ctx, records...)
}
