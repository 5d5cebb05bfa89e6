package rest

import (
	"context"
	"net/http"
	"strconv"
	"time"

	"github.com/gin-gonic/gin"

	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime/deadletter"
)

// replayTimeout ends a replay early enough for its outcomes to reach a worker that has forwarded the call.
const replayTimeout = forwardTimeout - 20*time.Second

func (s *Server) listDeadLetters(c *gin.Context) (response, error) {
	if err := checkQuery(c, "cursor", "limit"); err != nil {
		return response{}, err
	}
	limit, err := strconv.Atoi(c.DefaultQuery("limit", "50"))
	if err != nil || limit < 1 || limit > api.MaxDeadLetters {
		return response{}, api.Errorf(http.StatusBadRequest, "query parameter limit must be from 1 to %d", api.MaxDeadLetters)
	}
	from, err := parseLetterID(c.DefaultQuery("cursor", "0:0"))
	if err != nil {
		return response{}, err
	}

	ctx, cancel := requestContext(c)
	defer cancel()
	page, err := s.worker.DeadLetters(ctx, pathParam(c, "name"), from, limit)
	return success(page), err
}

func (s *Server) getDeadLetter(c *gin.Context) (response, error) {
	id, err := parseLetterID(pathParam(c, "id"))
	if err != nil {
		return response{}, err
	}

	ctx, cancel := requestContext(c)
	defer cancel()
	record, err := s.worker.DeadLetter(ctx, pathParam(c, "name"), id)
	return success(record), err
}

func (s *Server) replayDeadLetters(c *gin.Context) (response, error) {
	request, err := parseReplayRequest(c)
	if err != nil {
		return response{}, err
	}

	// If the replay ended with its caller, nobody would know whether the record that was under way is in its topic.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(c.Request.Context()), replayTimeout)
	defer cancel()
	result, err := s.worker.Replay(ctx, pathParam(c, "name"), request)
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
	if len(body.IDs) == 0 || len(body.IDs) > api.MaxDeadLetters {
		return request, api.Errorf(http.StatusBadRequest, `"ids" must name from 1 to %d dead letters`, api.MaxDeadLetters)
	}

	request.Topic, request.Again, request.Force = body.Topic, body.Again, body.Force
	for _, text := range body.IDs {
		id, err := parseLetterID(text)
		if err != nil {
			return request, err
		}
		request.IDs = append(request.IDs, id)
	}
	return request, nil
}

func parseLetterID(text string) (deadletter.ID, error) {
	id, err := deadletter.ParseID(text)
	if err != nil {
		return id, api.Errorf(http.StatusBadRequest, "%v", err)
	}
	return id, nil
}
