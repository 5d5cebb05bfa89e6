package rest

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/gin-gonic/gin"
	"golang.org/x/sync/errgroup"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/rest/alerts"
	"github.com/penstockio/penstock/rest/api"
)

// Limits of the calls for alerts.
const (
	peerAlertsTimeout = 3 * time.Second
	maxPeerAlertCalls = 16   // at a time
	maxShownAlerts    = 1000 // of each worker, and of an answer
	maxSilence        = 31 * 24 * time.Hour
)

// Alerts is where a server finds alerts.
type Alerts struct {
	Monitor *alerts.Monitor // nil: this node has none
	Workers func() []string // returns the ids of the workers that are asked for theirs; it may be nil
}

// alertHandlers serve alerts and their silences.
type alertHandlers struct {
	peers  *peerGroup
	alerts Alerts
}

// route adds calls that are answered even before the worker is ready, since that may be what an alert is about.
func (h alertHandlers) route(engine *gin.Engine) {
	engine.GET("/api/v1/alerts", respond(h.getAlerts))
	engine.PUT("/api/v1/alerts/:id/silence", respond(h.putSilence))
	engine.DELETE("/api/v1/alerts/:id/silence", respond(func(c *gin.Context) (response, error) {
		return h.silence(c, time.Time{})
	}))
}

// workerAlerts is what one worker has answered.
type workerAlerts struct {
	worker string
	alerts api.Alerts
	err    error
}

func (h alertHandlers) getAlerts(c *gin.Context) (response, error) {
	answers, err := h.askForAlerts(c, sessionOf(c))
	if err != nil {
		return response{}, err
	}

	all := api.Alerts{Rules: answers[0].alerts.Rules, Firing: []api.Alert{}}
	var warnings []string
	for _, a := range answers {
		all.Firing = append(all.Firing, a.alerts.Firing...)
		if a.err != nil {
			warnings = append(warnings, fmt.Sprintf("the alerts of worker %s are missing: %v", a.worker, a.err))
		}
	}
	if len(warnings) > 0 && !maySeeAlert(sessionOf(c), api.Alert{}) {
		warnings = []string{"the alerts of some workers are missing"}
	}

	alerts.Sort(all.Firing)
	if len(all.Firing) >= maxShownAlerts {
		all.Firing = all.Firing[:maxShownAlerts]
		warnings = append(warnings, fmt.Sprintf("only the first %d alerts are shown", maxShownAlerts))
	}
	all.Warnings = warnings
	return success(all), nil
}

// askForAlerts returns the alerts that a caller may see: those of this worker, and then those of others, unless the call
// is local.
func (h alertHandlers) askForAlerts(c *gin.Context, caller *access.Session) ([]workerAlerts, error) {
	if err := checkQuery(c, "local"); err != nil {
		return nil, err
	}
	isLocal, err := boolQuery(c, "local")
	if err != nil {
		return nil, err
	}

	answers := []workerAlerts{{worker: h.peers.ownID, alerts: h.ownAlerts(caller)}}
	if isLocal || h.alerts.Workers == nil {
		return answers, nil
	}
	for _, worker := range h.alerts.Workers() {
		if worker != h.peers.ownID {
			answers = append(answers, workerAlerts{worker: worker})
		}
	}

	ctx, cancel := context.WithTimeout(access.NewContext(c.Request.Context(), caller), peerAlertsTimeout)
	defer cancel()
	var calls errgroup.Group
	calls.SetLimit(maxPeerAlertCalls)
	for i := range answers[1:] {
		a := &answers[1+i]
		calls.Go(func() error {
			a.alerts, a.err = h.peers.clientOf(a.worker).LocalAlerts(ctx)
			return nil
		})
	}
	return answers, calls.Wait()
}

func (h alertHandlers) ownAlerts(caller *access.Session) api.Alerts {
	monitor := h.alerts.Monitor
	if monitor == nil {
		return api.Alerts{Rules: []api.AlertRule{}}
	}

	firing := slices.DeleteFunc(monitor.Firing(), func(alert api.Alert) bool { return !maySeeAlert(caller, alert) })
	return api.Alerts{Rules: monitor.Rules(), Firing: firing[:min(len(firing), maxShownAlerts)]}
}

func maySeeAlert(caller *access.Session, alert api.Alert) bool {
	if alert.Connector != "" {
		return maySee(caller, alert.Connector)
	}
	return caller.IsAllowed(access.Describe, access.Cluster, access.ClusterName)
}

// findAlert returns the alert in the path of a call, and its worker. One that the caller may not see does not exist.
func (h alertHandlers) findAlert(c *gin.Context, caller *access.Session) (alert api.Alert, worker string, err error) {
	answers, err := h.askForAlerts(c, caller)
	if err != nil {
		return alert, "", err
	}

	for _, a := range answers {
		for _, alert := range a.alerts.Firing {
			if alert.ID == pathParam(c, "id") {
				return alert, a.worker, nil
			}
		}
	}
	return alert, "", errNoSuchAlert
}

var errNoSuchAlert = api.Errorf(http.StatusNotFound, "No alert with this id is firing, or its worker does not respond")

// maySilence needs the right to operate the alert's connector. An alert of a node needs that to configure the cluster.
func maySilence(g *guardedCall) error {
	alert, _, err := g.server.alertHandlers().findAlert(g.c, g.session)
	switch {
	case err != nil:
		return err
	case alert.Connector != "":
		return g.requireOnConnector(access.Alter, alert.Connector, notFound)
	}
	return onCluster(access.AlterConfigs)(g)
}

func (h alertHandlers) putSilence(c *gin.Context) (response, error) {
	var request api.Silence
	if err := decodeBody(c, &request); err != nil {
		return response{}, err
	}
	if left := time.Until(request.Until); left <= 0 || left > maxSilence {
		return response{}, api.Errorf(http.StatusBadRequest,
			"until must be a time within the next 31 days, such as %s", time.Now().Add(time.Hour).UTC().Format(time.RFC3339))
	}
	return h.silence(c, request.Until)
}

// silence sets the silence of an alert on the worker that has it.
func (h alertHandlers) silence(c *gin.Context, until time.Time) (response, error) {
	alert, worker, err := h.findAlert(c, sessionOf(c))
	if err != nil {
		return response{}, err
	}

	if worker == h.peers.ownID {
		err = h.alerts.Monitor.Silence(alert.ID, until)
	} else {
		ctx, cancel := context.WithTimeout(c.Request.Context(), peerAlertsTimeout)
		defer cancel()
		err = h.peers.clientOf(worker).SilenceLocalAlert(ctx, alert.ID, until)
	}
	if errors.Is(err, alerts.ErrNotFiring) {
		err = errNoSuchAlert
	}
	return response{status: http.StatusNoContent}, err
}
