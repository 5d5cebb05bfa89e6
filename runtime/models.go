package runtime

import (
	"github.com/penstockio/penstock/connect-api/httpclient"
	"github.com/penstockio/penstock/runtime/providers"
	"github.com/penstockio/penstock/runtime/sink"
)

// ResolveForRequests resolves some settings of a connector with which the worker itself calls a server, such as that of an embedding
// model. It also returns the hosts that the connector's owner may call, which is nil for all.
func (e *environment) ResolveForRequests(cfg map[string]string, keys ...string) (*providers.Resolved, *httpclient.Allowlist, error) {
	resolved, err := e.resolveFrameworkKeys(cfg, keys...)
	return resolved, e.allowlistOf(OwnerOf(cfg).User), err
}

// preparerFor returns nil unless a sink reads table streams.
func (e *environment) preparerFor(connector string, cfg map[string]string) sink.Preparer {
	if e.cfg.NewPreparer == nil || !IsReplica(cfg) {
		return nil
	}
	return e.cfg.NewPreparer(connector)
}
