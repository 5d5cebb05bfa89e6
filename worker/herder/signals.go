package herder

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"

	"github.com/google/uuid"

	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime"
	"github.com/penstockio/penstock/worker/errs"
)

// signalRecord is the value of a record in a signal topic.
type signalRecord struct {
	api.Signal
	Channel string `json:"channel"`
}

// Signal writes a signal into the signal topic of a connector. It does not wait for the connector to read it.
func (h *Herder) Signal(ctx context.Context, name string, signal api.Signal) (api.SignalInfo, error) {
	connector, err := h.currentConnector(ctx, name)
	if err != nil {
		return api.SignalInfo{}, err
	}

	signal.ID = cmp.Or(signal.ID, uuid.NewString())
	value, err := json.Marshal(signalRecord{Signal: signal, Channel: "rest"})
	if err != nil {
		return api.SignalInfo{}, err
	}

	err = h.cfg.Runtime.WriteSignal(ctx, connector.Config, value)
	if errors.Is(err, runtime.ErrTakesNoSignals) {
		err = errs.Errorf(errs.Invalid, "%v", err)
	}
	return api.SignalInfo{ID: signal.ID}, err
}
