package herder

import (
	"cmp"
	"context"
	"errors"
	"strings"

	"github.com/penstockio/penstock/internal/errs"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime"
	"github.com/penstockio/penstock/runtime/convert"
	"github.com/penstockio/penstock/runtime/kafka/table"
	"github.com/penstockio/penstock/runtime/providers"
	"github.com/penstockio/penstock/worker/topics"
)

// busUnitPrefix begins the name of the work unit of an event bus, which is assigned like a connector without tasks. The
// name of a connector has no control character.
const busUnitPrefix = "\tbus "

// updateBuses runs the buses that are assigned to this worker. It returns a function that waits until the others have stopped.
func (s *scheduler) updateBuses() (awaitStopped func()) {
	if s.buses == nil || s.runsNothing {
		return func() {}
	}

	var names []string
	for unit := range s.units {
		if name, isBus := strings.CutPrefix(unit.Connector, busUnitPrefix); isBus && !s.loop.isStopping() {
			names = append(names, name)
		}
	}
	return s.buses.Assign(names)
}

// busHost implements eventbus.Host.
type busHost struct {
	*configurator
	status *statusReader
	lease  func() error
}

func (h busHost) CatchUp(ctx context.Context) error { return h.configs.ReadToEnd(ctx) }

func (h busHost) Lease() error { return h.lease() }

func (h busHost) NewReader(ctx context.Context) *convert.Reader { return h.runtime.NewReader(ctx) }

func (h busHost) Lead(ctx context.Context) error {
	return h.writeGate.writeAsLeader(ctx, func(context.Context, *topics.ConfigWriter) error { return nil })
}

func (h busHost) Store(ctx context.Context, records []table.Record, connectors map[string]map[string]string) error {
	return h.writeGate.writeAsLeader(ctx, func(ctx context.Context, w *topics.ConfigWriter) error {
		return w.PutBusRecords(ctx, records, connectors)
	})
}

func (h busHost) AcceptSecrets(ctx context.Context, name string, given, stored map[string]string) (map[string]string, error) {
	settings, hasKeptSecrets, err := providers.Unmask(given, stored, providers.WebhookKeys)
	if err != nil {
		return nil, err
	}
	settings = h.keyring().Seal(name, settings, providers.WebhookKeys)

	if caller := h.catalog.limitedCaller(ctx); caller != nil {
		// Only the URL decides where secrets go.
		movesSecrets := hasKeptSecrets && settings["url"] != h.keyring().Seal(name, stored, providers.WebhookKeys)["url"]
		if err := errors.Join(h.checkReferences(caller, settings), checkChanges([]string{"url"}, movesSecrets)); err != nil {
			return nil, err
		}
	}
	return settings, h.checkSealedWith(settings, providers.WebhookKeys)
}

func (h busHost) AcceptSink(ctx context.Context, given map[string]string) (map[string]string, error) {
	if h.catalog.typeOf(given) == "source" {
		return nil, errs.Errorf(errs.Invalid, "%s is a source: name its topic among the sources of the bus", given["connector.class"])
	}

	stored, _ := h.configs.Get(given["name"])
	if h.catalog.limitedCaller(ctx) == nil && runtime.HasLostOwner(h.catalog.secrets.Access, stored.Config) { // a super user takes the rule over
		given[runtime.OwnerKey] = ""
	}
	config, _, err := h.accept(ctx, given, stored.Config)
	return config, err
}

func (h busHost) Sink(name string) (config map[string]string, problem string) {
	connector, exists := h.configs.Get(name)
	if !exists {
		return nil, "its connector was deleted: store the rule again"
	}

	status, _ := h.status.Status(name) // a new connector has none yet
	if status.Connector.State == api.Failed {
		problem = status.Connector.Trace
	}
	for _, task := range status.Tasks {
		if task.State == api.Failed {
			problem = cmp.Or(problem, task.Trace)
		}
	}
	problem, _, _ = strings.Cut(problem, "\n")
	return h.catalog.maskedConfig(name, connector.Config), problem
}
