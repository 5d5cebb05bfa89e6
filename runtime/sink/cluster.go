package sink

import (
	"context"
	"slices"
	"time"

	"github.com/penstockio/penstock/internal/wait"
)

const (
	pingInterval = 5 * time.Second
	pingTimeout  = 10 * time.Second
)

// watchCluster shows in the task's status while no broker answers, until ctx ends. The client only tries again in silence.
// This is for consumers with their own cluster or login. For others, the worker's health shows the same.
func (t *Task) watchCluster(ctx context.Context) {
	isSet := func(key string) bool { return t.cfg.Clients.ConsumerSetting(key, t.cfg.ConsumerOverrides) != "" }
	if !slices.ContainsFunc([]string{"bootstrap.servers", "security.protocol", "sasl.jaas.config"}, isSet) {
		return
	}

	var endWait func()
	for {
		attempt, cancel := context.WithTimeout(ctx, pingTimeout)
		err := t.client.Ping(attempt)
		cancel()

		switch {
		case err != nil && endWait == nil && ctx.Err() == nil:
			endWait = t.waits.Begin("a broker of the consumer's cluster: " + err.Error())
		case err == nil && endWait != nil:
			endWait()
			endWait = nil
		}
		if !wait.Sleep(ctx, pingInterval) {
			return
		}
	}
}
