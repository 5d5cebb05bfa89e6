package topics

import (
	"context"
	"maps"

	"github.com/penstockio/penstock/runtime/kafka/table"
)

// LoadOrRecordConverters returns the converter settings that this group's connectors use if neither they nor the
// worker name any. They were recorded when the group first started, so that its records stay readable when new groups get
// others. The result is empty if none were recorded then.
//
// forNewGroup is what is recorded if the group is new, which means that the topic never had a record.
func (c *Config) LoadOrRecordConverters(ctx context.Context, forNewGroup map[string]string) (map[string]string, error) {
	if isNew := c.Offset() == 0; isNew && len(forNewGroup) > 0 {
		record := table.Record{Key: []byte(convertersKey), Value: encodeProperties(forNewGroup)}
		if err := c.table.WriteApplied(ctx, record); err != nil {
			return nil, err
		}
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	return maps.Clone(c.converters), nil
}

func (c *Config) applyConverters(value []byte) {
	converters, err := decodeProperties(value)
	if err != nil {
		c.log.Warn("ignoring the record of the group's converters, which cannot be read", "error", err)
		return
	}
	c.converters = converters
}
