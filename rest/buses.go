package rest

import (
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/gin-gonic/gin"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/access/audit"
	"github.com/penstockio/penstock/internal/eventbus"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime/providers"
)

// busWorker is a [Worker] that runs event buses.
type busWorker interface{ Buses() *eventbus.Service }

// busCall is a request about the bus in its path.
type busCall struct {
	*gin.Context
	ctx   context.Context
	buses *eventbus.Service
	bus   string
}

// busHandlers serve event buses, and take their events.
type busHandlers struct {
	worker   Worker
	peers    *peerGroup
	refusals refusalCounter
}

// route adds the calls for event buses. The leader responds to changes, and any worker to the others.
func (h busHandlers) route(engine *gin.Engine) {
	here := func(handle func(busCall) (response, error)) gin.HandlerFunc { return respond(h.withBuses(handle)) }
	leader := func(repeats repetition, handle func(busCall) (response, error)) gin.HandlerFunc {
		return respond(h.peers.forward(h.peers.toLeader, repeats, h.withBuses(handle)))
	}

	engine.GET("/buses", requireReady(h.worker), here(listBuses))
	bus := engine.Group("/buses/:bus", requireReady(h.worker))
	bus.GET("", here(getOfBus((*eventbus.Service).Bus)))
	bus.PUT("", leader(repeatable, putBus))
	bus.DELETE("", leader(onlyOnce, deleteBus))

	bus.POST("/events", respond(h.publishEvents))
	bus.POST("/webhooks/:webhook", respond(h.receiveWebhook))
	bus.POST("/test", here(testBus))
	bus.GET("/types", here(getOfBus((*eventbus.Service).Types)))
	bus.GET("/trace", here(traceEvent))
	bus.GET("/dlq", here(listBusDeadLetters))

	bus.GET("/rules", here(listBusRules))
	bus.PATCH("/rules", leader(repeatable, putBusRules))
	bus.GET("/rules/:rule", here(getBusRule))
	bus.PUT("/rules/:rule", leader(repeatable, putBusRule))
	bus.DELETE("/rules/:rule", leader(onlyOnce, deleteOfBus("rule", (*eventbus.Service).DeleteRule)))

	bus.GET("/replays", here(getOfBus((*eventbus.Service).Replays)))
	bus.POST("/replays", leader(onlyOnce, startBusReplay))
	bus.DELETE("/replays/:replay", leader(onlyOnce, deleteOfBus("replay", (*eventbus.Service).DeleteReplay)))
}

func (h busHandlers) buses() (*eventbus.Service, error) {
	if worker, runsBuses := h.worker.(busWorker); runsBuses {
		return worker.Buses(), nil
	}
	return nil, api.Errorf(http.StatusNotFound, "This worker runs no event buses")
}

func (h busHandlers) withBuses(handle func(busCall) (response, error)) handler {
	return timed(func(ctx context.Context, c *gin.Context) (response, error) {
		buses, err := h.buses()
		if err != nil {
			return response{}, err
		}
		return handle(busCall{c, ctx, buses, pathParam(c, "bus")})
	})
}

var noContent = response{status: http.StatusNoContent}

func listBuses(c busCall) (response, error) {
	buses, err := c.buses.Buses(c.ctx)
	return success(buses), err
}

func getOfBus[T any](get func(*eventbus.Service, context.Context, string) (T, error)) func(busCall) (response, error) {
	return func(c busCall) (response, error) {
		result, err := get(c.buses, c.ctx, c.bus)
		return success(result), err
	}
}

func deleteOfBus(kind string, remove func(*eventbus.Service, context.Context, string, string) error) func(busCall) (response, error) {
	return func(c busCall) (response, error) {
		return noContent, remove(c.buses, c.ctx, c.bus, pathParam(c.Context, kind))
	}
}

// decodeNamed decodes a body whose name may be left out, since the path has it.
func (c busCall) decodeNamed(body any, name *string, parameter string) error {
	if err := decodeBody(c.Context, body); err != nil {
		return err
	}
	inPath := pathParam(c.Context, parameter)
	if *name = cmp.Or(*name, inPath); *name != inPath {
		return api.Errorf(http.StatusBadRequest, "the name in the body differs from that in the path")
	}
	return nil
}

func putBus(c busCall) (response, error) {
	var given api.BusStatus // so that what GET returns can be sent back
	if err := c.decodeNamed(&given, &given.Name, "bus"); err != nil {
		return response{}, err
	}

	isNew, err := c.buses.PutBus(c.ctx, given.Bus)
	if isNew {
		return response{status: http.StatusCreated}, err
	}
	return noContent, err
}

func deleteBus(c busCall) (response, error) { return noContent, c.buses.DeleteBus(c.ctx, c.bus) }

func listBusRules(c busCall) (response, error) {
	if err := checkQuery(c.Context, "after"); err != nil {
		return response{}, err
	}
	page, err := c.buses.Rules(c.ctx, c.bus, c.Query("after"))
	return success(page), err
}

func getBusRule(c busCall) (response, error) {
	status, err := c.buses.Rule(c.ctx, c.bus, pathParam(c.Context, "rule"))
	return success(status), err
}

func putBusRule(c busCall) (response, error) {
	var given api.BusRuleStatus
	if err := c.decodeNamed(&given, &given.Name, "rule"); err != nil {
		return response{}, err
	}
	return noContent, c.buses.PutRules(c.ctx, c.bus, []api.BusRule{given.BusRule})
}

func putBusRules(c busCall) (response, error) {
	var given api.BusRules
	if err := decodeBody(c.Context, &given); err != nil {
		return response{}, err
	}
	return noContent, c.buses.PutRules(c.ctx, c.bus, given.Rules)
}

func testBus(c busCall) (response, error) {
	var test api.BusTest
	if err := decodeBody(c.Context, &test); err != nil {
		return response{}, err
	}
	result, err := c.buses.Test(c.ctx, c.bus, test)
	return success(result), err
}

func startBusReplay(c busCall) (response, error) {
	var replay api.BusReplay
	if err := decodeBody(c.Context, &replay); err != nil {
		return response{}, err
	}
	return response{status: http.StatusAccepted}, c.buses.StartReplay(c.ctx, c.bus, replay)
}

func traceEvent(c busCall) (response, error) {
	if err := checkQuery(c.Context, "id", "from"); err != nil {
		return response{}, err
	}
	from := time.Now().Add(-24 * time.Hour)
	if text := c.Query("from"); c.Query("id") == "" || text != "" && (from.UnmarshalText([]byte(text)) != nil || from.Unix() < 0) {
		return response{}, api.Errorf(http.StatusBadRequest,
			"the query needs the id of an event, and may have a time in from, such as 2026-11-29T10:00:00Z")
	}

	steps, err := c.buses.Trace(c.ctx, c.bus, c.Query("id"), from)
	return success(steps), err
}

func listBusDeadLetters(c busCall) (response, error) {
	const maxLimit = 500

	if err := checkQuery(c.Context, "limit"); err != nil {
		return response{}, err
	}
	limit, err := strconv.Atoi(c.DefaultQuery("limit", "50"))
	if err != nil || limit < 1 || limit > maxLimit {
		return response{}, api.Errorf(http.StatusBadRequest, "query parameter limit must be from 1 to %d", maxLimit)
	}

	letters, err := c.buses.DeadLetters(c.ctx, c.bus, limit)
	if err == nil {
		sessionOf(c.Context).Record(audit.Check, "bus:"+c.bus, "its dead letters are read through the REST interface")
	}
	return success(letters), err
}

// onBus needs operations on the bus in the path. The worker checks the topics, connectors and secrets that a body names.
func onBus(operations ...access.Operation) check {
	return func(g *guardedCall) error {
		name := pathParam(g.c, "bus")
		g.noteBus(name)
		if part := pathParam(g.c, "rule") + pathParam(g.c, "replay"); part != "" {
			g.resource += "/" + part
		}

		for _, op := range operations {
			if err := g.require(op, access.Bus, name); err != nil {
				if !g.session.IsAllowed(access.Describe, access.Bus, name) {
					return eventbus.NotFound(name)
				}
				return err
			}
		}
		return nil
	}
}

// noteBus says that the call is about a bus. Of a change, the audit log gets the body without its secrets.
func (g *guardedCall) noteBus(name string) {
	g.resource, g.isAboutConfigs = "bus:"+name, true

	var body any
	if g.right.change != "" && len(g.body) <= maxAuditedBody && json.Unmarshal(g.body, &body) == nil {
		g.after = withoutBusSecrets(body)
	}
}

// withoutBusSecrets hides all members of a body that may have secrets, at any depth and in any case.
func withoutBusSecrets(value any) any {
	switch v := value.(type) {
	case []any:
		for i := range v {
			v[i] = withoutBusSecrets(v[i])
		}
	case map[string]any:
		for name, member := range v {
			isNamed := func(secret string) bool { return strings.EqualFold(name, secret) }
			if v[name] = withoutBusSecrets(member); slices.ContainsFunc([]string{"secrets", "secret", "headers", "sink"}, isNamed) {
				v[name] = connectapi.Hidden
			} else if url, isText := v[name].(string); isText && isNamed("url") {
				v[name] = providers.Mask(map[string]string{"url": url}, providers.WebhookKeys)["url"]
			}
		}
	case string:
		return providers.Mask(map[string]string{"url": v}, nil)["url"]
	}
	return value
}

// mayPutBus needs the right to create or to configure a bus. The worker checks which.
func mayPutBus(g *guardedCall) error {
	name := pathParam(g.c, "bus")
	g.noteBus(name)
	if g.session.IsAllowed(access.AlterConfigs, access.Bus, name) {
		return nil
	}
	return g.require(access.Create, access.Bus, name)
}
