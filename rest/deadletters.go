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

func (s *Server) listDeadLetters(ctx context.Context, c *gin.Context) (response, error) {
	limit, err := parseLetterLimit(c)
	if err != nil {
		return response{}, err
	}
	from, err := parseLetterID(c.DefaultQuery("cursor", "0:0"))
	if err != nil {
		return response{}, err
	}

	page, err := s.worker.DeadLetters(ctx, pathParam(c, "name"), from, limit)
	return success(page), err
}

func (s *Server) getDeadLetter(ctx context.Context, c *gin.Context) (response, error) {
	id, err := parseLetterID(pathParam(c, "id"))
	if err != nil {
		return response{}, err
	}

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
	if err := checkLetterCount(body.IDs); err != nil {
		return request, err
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

// parseLetterLimit checks the query of a list of dead letters, and returns its limit.
func parseLetterLimit(c *gin.Context) (int, error) {
	if err := checkQuery(c, "cursor", "limit"); err != nil {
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
