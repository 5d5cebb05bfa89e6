package store

import (
	"cmp"
	"errors"
	"time"

	"github.com/penstockio/penstock/broker/datadir"
	"github.com/penstockio/penstock/broker/internal/bucketlog"
	"github.com/penstockio/penstock/broker/internal/store/maintenance"
)

// Options of a store. Zero values mean the defaults stated.
type Options struct {
	Directory   datadir.Options     // files, and the memory for them
	Maintenance maintenance.Options // the work in the background
	Tier        bucketlog.Options   // the copy of the logs in an object store

	MaxProducers  int           // idempotent producers whose state is kept in memory; default 50,000
	FlushLogBytes int64         // the index is flushed after so much log; default 512 MiB
	FlushInterval time.Duration // or after so much time with changes; default 30 s
	RebuildIndex  bool          // throw the index away and build it again from the log

	MaxDeferredEntries int // batches after which the index gets the heads of their queues; default 1,048,576
}

// complete fills in the defaults and refuses what cannot work.
func (o *Options) complete() error {
	o.MaxProducers = cmp.Or(o.MaxProducers, 50_000)
	o.FlushLogBytes = cmp.Or(o.FlushLogBytes, 512<<20)
	o.FlushInterval = cmp.Or(o.FlushInterval, 30*time.Second)
	o.MaxDeferredEntries = cmp.Or(o.MaxDeferredEntries, 1<<20)
	if o.MaxProducers < 0 {
		return errors.New("the store must keep the state of at least one idempotent producer in memory")
	}

	if err := o.Directory.Complete(); err != nil {
		return err
	}
	if o.Maintenance.Now == nil {
		o.Maintenance.Now = o.Directory.Now
	}
	o.Maintenance.SetDefaults()
	return nil
}
