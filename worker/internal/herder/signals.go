package herder

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"regexp"
	"slices"
	"uuid"

	"github.com/penstockio/penstock/worker/topics"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/errs"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime"
)

// signalRecord is the value of a record in a signal topic.
type signalRecord struct {
	api.Signal
	Channel string `json:"channel"`
}

// signaler sends signals to sources.
type signaler struct {
	configs  *topics.Config
	runtime  *runtime.Runtime
	statuses *topics.Statuses

	catalog *catalog
}

// Signal writes a signal into the signal topic of a connector. It does not wait for the connector to read it.
func (s *signaler) Signal(ctx context.Context, name string, signal api.Signal) (api.SignalInfo, error) {
	connector, err := s.catalog.currentConnector(ctx, name)
	if err != nil {
		return api.SignalInfo{}, err
	}

	signal.ID = cmp.Or(signal.ID, uuid.New().String())
	value, err := json.Marshal(signalRecord{Signal: signal, Channel: "rest"})
	if err != nil {
		return api.SignalInfo{}, err
	}

	err = s.runtime.WriteSignal(ctx, connector.Config, value)
	if errors.Is(err, runtime.ErrTakesNoSignals) {
		err = errs.Errorf(errs.Invalid, "%v", err)
	}
	return api.SignalInfo{ID: signal.ID}, err
}

// Resync has tables sent again: those of a source, or those from which the topics of a sink come. It does not wait for that.
func (s *signaler) Resync(ctx context.Context, name string, request api.ResyncRequest) (api.ResyncInfo, error) {
	if request.Replace && len(request.Tables)+len(request.Topics) == 0 {
		info, err := s.Signal(ctx, name, api.Signal{Type: "execute-snapshot", Data: api.SignalData{Type: "replace", Tables: []string{".*"}}})
		return api.ResyncInfo{Source: name, Signal: info.ID}, err
	}
	if (len(request.Tables) == 0) == (len(request.Topics) == 0) || slices.Contains(request.Tables, "") {
		return api.ResyncInfo{}, errs.Errorf(errs.Invalid, `name either the "tables" of a source or the "topics" of a sink`)
	}

	source, signal := name, api.Signal{Type: "execute-snapshot"}
	for _, table := range request.Tables {
		signal.Data.Tables = append(signal.Data.Tables, regexp.QuoteMeta(table))
	}
	if len(request.Topics) > 0 {
		var err error
		if source, signal.Data.Tables, err = s.originOf(ctx, name, request.Topics); err != nil {
			return api.ResyncInfo{}, err
		}
	}

	connector, _ := s.configs.Get(source)
	switch can := s.catalog.Capabilities(connector.Config); {
	case request.Replace:
		signal.Data.Type = "replace"
	case can.TakesSignals() && can.Changes.NeedsBlockingSnapshot.Holds(connector.Config):
		signal.Data.Type = "blocking"
	}
	info, err := s.Signal(ctx, source, signal)
	return api.ResyncInfo{Source: source, Signal: info.ID}, err
}

// originOf returns the source that writes some topics of a sink, and patterns for their tables, if the caller may signal it.
func (s *signaler) originOf(ctx context.Context, sink string, topics []string) (source string, tables []string, err error) {
	if _, err := s.catalog.currentConnector(ctx, sink); err != nil {
		return "", nil, err
	}
	read := s.statuses.ActiveTopics(sink)
	for _, topic := range topics {
		if !slices.Contains(read, topic) {
			return "", nil, errs.Errorf(errs.Invalid, "connector %s is not known to read topic %.300q", sink, topic)
		}
	}

	sources := s.catalog.changeSourcesOf(ctx, topics)
	if len(sources) != 1 {
		return "", nil, errs.Errorf(errs.Invalid, "%d sources of database changes are known to write these topics, and a resync "+
			"needs one. Run penstock connector snapshot with the source and its tables instead", len(sources))
	}
	if caller := s.catalog.limitedCaller(ctx); caller != nil {
		if err := caller.Require(access.Alter, access.Connector, sources[0]); err != nil {
			return "", nil, err
		}
	}

	connector, _ := s.configs.Get(sources[0])
	tables, _ = s.catalog.tablesOfTopics(connector.Config, topics)
	return sources[0], tables, nil
}
