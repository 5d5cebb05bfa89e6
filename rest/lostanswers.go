package rest

import (
	"context"
	"encoding/json"
	"net/http"

	"github.com/penstockio/penstock/internal/errs"
	"github.com/penstockio/penstock/rest/api"
)

// When a worker dies after a call was forwarded to it, nobody knows whether it has done what the call asks for. A repeatable
// call is then sent to another worker. If the first worker had created or deleted the connector, the second one answers with
// an error, because the connector exists already, or exists no longer. The user's call has succeeded, though. So the user
// gets the answer that was lost instead of that error. Likewise, a PUT that has created a connector is answered with 201,
// although the second worker only finds one to update.

// putsNewConnector reports whether the call puts the configuration of a connector that does not exist.
func (f *forwardedCall) putsNewConnector() bool {
	if f.c.Request.Method != http.MethodPut || f.c.FullPath() != "/connectors/:name/config" {
		return false
	}
	_, err := f.peers.services.connectorsOf(f.c).Info(f.c.Request.Context(), pathParam(f.c, "name"))
	return errs.KindOf(err) == errs.NotFound
}

// isDueToLostAnswer reports whether the reason for an error may be that an earlier attempt has succeeded.
func (f *forwardedCall) isDueToLostAnswer(err *api.Error) bool {
	if !f.mayBeDone {
		return false
	}
	switch f.c.Request.Method + " " + f.c.FullPath() {
	case "POST /connectors", "POST /connectors/:name":
		return err.ErrorCode == http.StatusConflict
	case "DELETE /connectors/:name":
		return err.ErrorCode == http.StatusNotFound
	}
	return false
}

// recoverLostAnswer returns the answer that an earlier attempt would have got, or err if that attempt turns out not to
// have succeeded. isDueToLostAnswer must be true for err.
func (f *forwardedCall) recoverLostAnswer(ctx context.Context, err *api.Error) (response, error) {
	if f.c.Request.Method == http.MethodDelete {
		return response{status: http.StatusNoContent}, nil
	}
	if info, ok := f.findCreated(ctx); ok {
		return created(f.c, info), nil
	}
	return response{}, err
}

// findCreated returns the connector that the call was to create, if it exists with the configuration that the
// call asked for.
func (f *forwardedCall) findCreated(ctx context.Context) (info api.ConnectorInfo, ok bool) {
	request, err := f.createRequest()
	if err != nil || request.Config == nil || f.peers.worker.CatchUp(ctx) != nil {
		return api.ConnectorInfo{}, false
	}

	name, config := request.Stored()
	service := f.peers.services.connectorsOf(f.c)
	info, err = service.Info(ctx, name)
	return info, err == nil && service.HasConfig(name, config)
}

func (f *forwardedCall) createRequest() (request api.CreateRequest, err error) {
	if f.c.FullPath() == "/connectors" {
		err = json.Unmarshal(f.body, &request)
		return request, err
	}
	if err := json.Unmarshal(f.body, &request.Config); err != nil {
		return request, err
	}
	return f.peers.services.flatCreateRequest(f.c, request.Config)
}
