package service

import (
	"testing"

	"github.com/penstockio/penstock/internal/pipeline/control"
)

func TestARemovedTargetLeavesNoEventsBehind(t *testing.T) {
	withShop(t, func(w *world) {
		prefix := control.Prefix("shop", w.record().ID)
		stays := map[string]bool{
			".queue.b.t": false, ".keys.b.table.shop.t": false, ".events-state.b": false,
			".queue.b2.t": true, ".keys.b2.table.shop.t": true, ".events-state.b2": true,
		}
		for topic := range stays {
			must(w.config.Admin.CreateTopic(w.ctx, 1, 1, nil, prefix+topic))
		}

		must(w.apply(shopWith(" b:", " b2:")))

		w.await("only the topics of b are deleted", func() bool {
			left := must(w.config.Admin.ListTopics(w.ctx))
			for topic, want := range stays {
				if left.Has(prefix+topic) != want {
					return false
				}
			}
			return true
		})
	})
}
