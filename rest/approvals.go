package rest

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/gin-gonic/gin"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/approvals"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/worker/browse"
)

// approvalHandlers serve the requests that wait for an approval.
type approvalHandlers struct {
	worker   Worker
	requests func() *approvals.Store
	auth     *authenticator
	alerts   Alerts
	access   *access.Store
}

// route adds the calls with which users ask for changes, and others approve them. Any worker answers them.
func (h approvalHandlers) route(engine *gin.Engine) {
	group := engine.Group("/api/v1/requests")
	group.GET("", respond(timed(h.listRequests)))
	group.POST("", respond(timed(h.submitRequest)))
	group.GET("/:request", respond(func(c *gin.Context) (response, error) {
		r, err := h.findRequest(c)
		return success(r), err
	}))
	group.POST("/:request/approve", respond(h.decideRequest(api.RequestApproving)))
	group.POST("/:request/reject", respond(h.decideRequest(api.RequestRejected)))
	group.POST("/:request/withdraw", respond(h.decideRequest(api.RequestWithdrawn)))
}

// permission is an operation on a resource.
type permission struct {
	op           access.Operation
	resourceType access.ResourceType
	name         string
}

// permissionsFor returns what the direct action of a request needs; see mayChangeTopic, and the rows of rights for ACLs
// and for the offsets of groups.
func permissionsFor(r api.NewRequest) []permission {
	alterCluster := permission{access.Alter, access.Cluster, access.ClusterName}
	switch r.Kind {
	case api.RequestTopic:
		return []permission{alterCluster, {access.Create, access.Topic, r.Topic}}
	case api.RequestPartitions:
		return []permission{alterCluster, {access.Alter, access.Topic, r.Topic}}
	case api.RequestOffsets:
		needed := []permission{{access.Read, access.Group, r.Group}}
		for _, o := range r.Offsets {
			needed = append(needed, permission{access.Read, access.Topic, o.Topic})
		}
		return needed
	}
	return []permission{alterCluster}
}

// shownTo returns a request as a caller gets it. Only its author and those who may decide it can see it.
func shownTo(caller *access.Session, r api.Request) (_ api.Request, isVisible bool) {
	r.MayDecide = !slices.ContainsFunc(permissionsFor(r.NewRequest), func(p permission) bool {
		return !caller.IsAllowed(p.op, p.resourceType, p.name)
	})
	return r, r.MayDecide || isAuthor(caller, r)
}

func isAuthor(caller *access.Session, r api.Request) bool {
	return caller.Principal() == access.UserPrefix+r.User
}

func maySubmitRequest(g *guardedCall) error {
	if g.session.IsLocal() || g.session.User == access.Anonymous {
		return api.Errorf(http.StatusForbidden, "A request needs a user: log in first")
	}
	var asked api.NewRequest
	err := g.decode(&asked)
	resourceType, name := asked.Resource()
	g.resource = fmt.Sprintf("%s:%.300s", resourceType, name)
	if err != nil {
		return err
	}
	return g.checkOffsetsAreComplete()
}

// checkOffsetsAreComplete refuses a partition or an offset that is missing or null. It would be decoded as 0, and an
// approval would then move the group to the start of a partition.
func (g *guardedCall) checkOffsetsAreComplete() error {
	defer g.rewind()
	var asked struct {
		Offsets []map[string]any `json:"offsets"`
	}
	if err := json.NewDecoder(g.c.Request.Body).Decode(&asked); err != nil {
		return fmt.Errorf("reading the offsets of the request: %w", err)
	}

	for i, o := range asked.Offsets {
		if o["partition"] == nil || o["offset"] == nil {
			return api.Errorf(http.StatusBadRequest, `offsets[%d] needs a number for both "partition" and "offset"`, i)
		}
	}
	return nil
}

// failedStepKey is the key under which a handler names the step that has failed after its call was accepted. The audit log
// then has that name in the place of the call's.
const failedStepKey = "penstock.failed.step"

// auditedResourceOf names a request, and the topics and the group that it is about.
func auditedResourceOf(r api.Request) string {
	resourceType, name := r.Resource()
	names := []string{"request:" + r.ID, resourceType.String() + ":" + name}
	for _, o := range r.Offsets {
		if topic := "topic:" + o.Topic; !slices.Contains(names, topic) {
			names = append(names, topic)
		}
	}
	return strings.Join(names, " ")
}

// mayDecideRequest returns the check of a call that gives a request a state.
//
// The audit log gets a change before it is made. So whatever can refuse the decision is checked here and not in the
// handler, or the log would show a decision as allowed that was never made.
func mayDecideRequest(state api.RequestState) check {
	return func(g *guardedCall) error {
		r, err := g.server.approvalHandlers().loadRequest(g.c)
		if err != nil {
			return err
		}
		if err := g.requireRightToDecide(r, state); err != nil {
			return err
		}

		g.resource, g.before = auditedResourceOf(r), r
		if err = g.checkDecision(r, state); err != nil {
			g.session.RecordFailure(g.right.change, g.resource, toAPIError(err).Message)
		}
		return err
	}
}

func (g *guardedCall) requireRightToDecide(r api.Request, state api.RequestState) error {
	if state == api.RequestWithdrawn {
		if !isAuthor(g.session, r) {
			return api.Errorf(http.StatusForbidden, "Only its author can withdraw a request")
		}
		return nil
	}

	for _, p := range permissionsFor(r.NewRequest) {
		if err := g.require(p.op, p.resourceType, p.name); err != nil && isAuthor(g.session, r) {
			return err
		} else if err != nil {
			return approvals.NotFound(r.ID)
		}
	}
	return nil
}

// checkDecision returns an error if a request can't get a state now.
func (g *guardedCall) checkDecision(r api.Request, state api.RequestState) error {
	defer g.rewind()
	var body api.RequestComment
	if err := decodeOnlyBody(g.c, &body); err != nil {
		return err
	}
	if err := approvals.CheckDecision(r, body.Comment); err != nil || state != api.RequestApproving {
		return err
	}
	if err := g.server.approvalHandlers().refuseInternal(r.NewRequest); err != nil { // an earlier release may have accepted it
		return err
	}
	if r.Kind != api.RequestOffsets {
		return nil
	}

	// A group often still has members. The request then stays pending, and can be approved once they have stopped.
	ctx, cancel := requestContext(g.c)
	defer cancel()
	return g.server.worker.Browser().CheckOffsets(ctx, r.Group, r.Offsets)
}

// requestStore returns the store of requests, or an error if the server has none now.
func (h approvalHandlers) requestStore(c *gin.Context) (*approvals.Store, error) {
	if h.requests == nil || !h.auth.needsLogin() {
		return nil, api.Errorf(http.StatusNotFound, "This server has no users, and so no requests: make the change directly")
	}
	if err := checkReady(c, h.worker); err != nil {
		return nil, err
	}
	return h.requests(), nil
}

// loadRequest returns the request in the path, whoever the caller is.
func (h approvalHandlers) loadRequest(c *gin.Context) (api.Request, error) {
	stored, err := h.requestStore(c)
	if err != nil {
		return api.Request{}, err
	}
	ctx, cancel := requestContext(c)
	defer cancel()
	return stored.Get(ctx, pathParam(c, "request"))
}

// findRequest returns the request in the path, if the caller may see it.
func (h approvalHandlers) findRequest(c *gin.Context) (api.Request, error) {
	r, err := h.loadRequest(c)
	if r, isVisible := shownTo(sessionOf(c), r); err != nil || isVisible {
		return r, err
	}
	return api.Request{}, approvals.NotFound(r.ID)
}

func (h approvalHandlers) listRequests(ctx context.Context, c *gin.Context) (response, error) {
	stored, storeErr := h.requestStore(c)
	selection, err := parseSelection(c)
	if err := cmp.Or(storeErr, err); err != nil {
		return response{}, err
	}

	all, err := stored.List(ctx)
	shown := []api.Request{}
	for _, r := range all {
		if r, isVisible := shownTo(sessionOf(c), r); isVisible && selection.Matches(r.User+" "+r.Topic+r.Group) {
			shown = append(shown, r)
		}
	}
	return success(api.Page[api.Request]{Items: browse.Cut(selection, shown), Total: len(shown)}), err
}

func (h approvalHandlers) submitRequest(ctx context.Context, c *gin.Context) (response, error) {
	var asked api.NewRequest
	stored, err := h.requestStore(c)
	if err := cmp.Or(err, decodeOnlyBody(c, &asked)); err != nil {
		return response{}, err
	}
	if err := h.refuseInternal(asked); err != nil {
		return response{}, err
	}

	r, err := stored.Submit(ctx, sessionOf(c).User, asked)
	if errors.Is(err, approvals.ErrLimit) {
		return response{}, api.Errorf(http.StatusTooManyRequests, "%v", err)
	}
	if monitor := h.alerts.Monitor; monitor != nil && err == nil {
		monitor.Announce(r)
	}
	return response{status: http.StatusCreated, body: r}, err
}

// refuseInternal returns an error if a request names a topic or the group of the workers.
func (h approvalHandlers) refuseInternal(r api.NewRequest) error {
	browser := h.worker.Browser()
	return cmp.Or(browser.RefuseInternal(r.Topic), browser.RefuseWorkerGroup(r.Group))
}

// deleteRequestsOf deletes the requests of a user who was deleted. Whoever gets that name next would see them, and get
// access by their approval. The approval itself can't tell, since the users of certificates and tokens need not be stored.
func (h approvalHandlers) deleteRequestsOf(c *gin.Context, user string) error {
	if h.requests == nil || !h.auth.needsLogin() {
		return nil
	}
	stored, err := h.requestStore(c)
	if err != nil {
		return err
	}
	ctx, cancel := requestContext(c)
	defer cancel()
	return stored.DeleteAllOf(ctx, user)
}

// decideRequest returns a handler that gives a pending request a state.
func (h approvalHandlers) decideRequest(state api.RequestState) handler {
	return func(c *gin.Context) (response, error) {
		var body api.RequestComment
		r, err := h.findRequest(c)
		if err := cmp.Or(err, decodeOnlyBody(c, &body)); err != nil {
			return response{}, err
		}

		// An approval can't be repeated, so it goes on if the caller disconnects.
		ctx, cancel := context.WithTimeout(context.WithoutCancel(c.Request.Context()), requestTimeout)
		defer cancel()
		decision := api.RequestDecision{State: state, DecidedBy: sessionOf(c).User, Comment: body.Comment}
		r, err = h.requests().Decide(ctx, r.ID, decision)
		if err != nil || state != api.RequestApproving {
			return success(r), err
		}

		c.Set(failedStepKey, "carry-out-request")
		failure := h.carryOut(ctx, r)
		r, err = h.requests().Finish(ctx, r, failure)
		return success(r), cmp.Or(failure, err)
	}
}

// carryOut makes the change of a request in the name of the session in ctx.
func (h approvalHandlers) carryOut(ctx context.Context, r api.Request) error {
	switch browser := h.worker.Browser(); r.Kind {
	case api.RequestTopic:
		return browser.CreateTopic(ctx, r.Topic, api.TopicChange{Partitions: r.Partitions})
	case api.RequestPartitions:
		return browser.AlterTopic(ctx, r.Topic, api.TopicChange{Partitions: r.Partitions})
	case api.RequestOffsets:
		return browser.SetOffsets(ctx, r.Group, r.Offsets)
	case api.RequestAccess:
		return h.access.Change(ctx, access.FromContext(ctx), func(c *access.Changes) (err error) {
			rule := access.Rule{Subject: access.UserPrefix + r.User, From: access.Any}
			rule.Type, rule.Name = r.Resource()
			for _, rule.Operation = range r.Operations {
				err = cmp.Or(err, c.AddRule(rule))
			}
			return err
		})
	}
	return fmt.Errorf("this worker does not know requests of the kind %q", r.Kind)
}
