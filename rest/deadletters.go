package rest

import (
	"context"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/gin-gonic/gin"

	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime/deadletter"
)

// replayTimeout ends a replay early enough for its outcomes to reach a worker that has forwarded the call.
const replayTimeout = forwardTimeout - 20*time.Second

// compareTimeout bounds how long a list reads topics to find the dead letters that are superseded.
const compareTimeout = 10 * time.Second

// deadLetterHandlers serve the dead letters of connectors.
type deadLetterHandlers struct {
	worker Worker
	peers  *peerGroup
}

func (h deadLetterHandlers) route(engine *gin.Engine) {
	letters := engine.Group("/api/v1/connectors/:name/dlq", requireReady(h.worker), refusePipeline)
	letters.GET("", respond(timed(h.listDeadLetters)))
	letters.GET("/records/:id", respond(timed(h.getDeadLetter)))
	letters.POST("/replay", h.peers.atLeader(onlyOnce, h.replayDeadLetters))
	letters.POST("/discard", h.peers.atLeader(onlyOnce, h.discardDeadLetters))
}

func (h deadLetterHandlers) listDeadLetters(ctx context.Context, c *gin.Context) (response, error) {
	limit, err := parseLetterLimit(c, "compare")
	if err != nil {
		return response{}, err
	}
	compares, err := boolQuery(c, "compare")
	if err != nil {
		return response{}, err
	}
	from, err := parseLetterID(c.DefaultQuery("cursor", "0:0"))
	if err != nil {
		return response{}, err
	}

	page, err := h.worker.DeadLetters(ctx, pathParam(c, "name"), from, limit)
	if err == nil && compares {
		if err := h.markSuperseded(ctx, pathParam(c, "name"), page.Items); err != nil {
			page.NotCompared = err.Error()
		}
	}
	return success(page), err
}

// markSuperseded marks the waiting dead letters that are superseded. After an error, some or all of the marks are missing.
func (h deadLetterHandlers) markSuperseded(ctx context.Context, connector string, letters []api.DeadLetter) error {
	var waiting []string
	for _, letter := range letters {
		if letter.IsWaiting() {
			waiting = append(waiting, letter.ID)
		}
	}
	if len(waiting) == 0 {
		return nil
	}
	ids, err := parseLetterIDs(waiting)
	if err != nil {
		return err
	}

	ctx, cancel := context.WithTimeout(ctx, compareTimeout)
	defer cancel()
	superseded, err := h.worker.FindSuperseded(ctx, connector, ids)
	for i := range letters {
		letters[i].Superseded = slices.Contains(superseded, letters[i].ID)
	}
	return err
}

func (h deadLetterHandlers) discardDeadLetters(c *gin.Context) (response, error) {
	if err := checkQuery(c, "dry_run"); err != nil {
		return response{}, err
	}
	isDryRun, err := boolQuery(c, "dry_run")
	if err != nil {
		return response{}, err
	}

	var body api.DiscardRequest
	if err := decodeBody(c, &body); err != nil {
		return response{}, err
	}
	ids, err := parseLetterIDs(body.IDs)
	if err != nil {
		return response{}, err
	}

	ctx, cancel := requestContext(c)
	defer cancel()
	result, err := h.worker.Discard(ctx, pathParam(c, "name"), ids, isDryRun)
	return success(result), err
}

func (h deadLetterHandlers) getDeadLetter(ctx context.Context, c *gin.Context) (response, error) {
	id, err := parseLetterID(pathParam(c, "id"))
	if err != nil {
		return response{}, err
	}

	record, err := h.worker.DeadLetter(ctx, pathParam(c, "name"), id)
	return success(record), err
}

func (h deadLetterHandlers) replayDeadLetters(c *gin.Context) (response, error) {
	request, err := parseReplayRequest(c)
	if err != nil {
		return response{}, err
	}

	// If the replay ended with its caller, nobody would know whether the record that was under way is in its topic.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(c.Request.Context()), replayTimeout)
	defer cancel()
	result, err := h.worker.Replay(ctx, pathParam(c, "name"), request)
	return success(result), err
}

func parseReplayRequest(c *gin.Context) (request deadletter.ReplayRequest, err error) {
	if err := checkQuery(c, "dry_run"); err != nil {
		return request, err
	}
	if request.DryRun, err = boolQuery(c, "dry_run"); err != nil {
		return request, err
	}

	var body api.ReplayRequest
	if err := decodeBody(c, &body); err != nil {
		return request, err
	}

	request.Topic, request.Again, request.Force = body.Topic, body.Again, body.Force
	request.IDs, err = parseLetterIDs(body.IDs)
	return request, err
}

func parseLetterIDs(texts []string) (ids []deadletter.ID, err error) {
	if err := checkLetterCount(texts); err != nil {
		return nil, err
	}
	for _, text := range texts {
		id, err := parseLetterID(text)
		if err != nil {
			return nil, err
		}
		ids = append(ids, id)
	}
	return ids, nil
}

// parseLetterLimit checks the query of a list of dead letters, which may have further parameters, and returns its limit.
func parseLetterLimit(c *gin.Context, further ...string) (int, error) {
	if err := checkQuery(c, append(further, "cursor", "limit")...); err != nil {
		return 0, err
	}
	limit, err := strconv.Atoi(c.DefaultQuery("limit", "50"))
	if err != nil || limit < 1 || limit > api.MaxDeadLetters {
		return 0, api.Errorf(http.StatusBadRequest, "query parameter limit must be from 1 to %d", api.MaxDeadLetters)
	}
	return limit, nil
}

func checkLetterCount(ids []string) error {
	if len(ids) == 0 || len(ids) > api.MaxDeadLetters {
		return api.Errorf(http.StatusBadRequest, `"ids" must name from 1 to %d dead letters`, api.MaxDeadLetters)
	}
	return nil
}

func parseLetterID(text string) (deadletter.ID, error) {
	id, err := deadletter.ParseID(text)
	if err != nil {
		return id, api.Errorf(http.StatusBadRequest, "%v", err)
	}
	return id, nil
}
