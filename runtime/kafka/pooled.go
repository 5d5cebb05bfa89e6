package kafka

import "github.com/twmb/franz-go/pkg/kgo"

// PooledRecords returns the option for a consumer that calls kgo.Record.Recycle, so that the memory of its records is
// reused.
func (c *Clients) PooledRecords() kgo.Opt { return kgo.WithPools(c.records) }
