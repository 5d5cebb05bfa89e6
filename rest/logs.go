package rest

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/gin-gonic/gin"
	"golang.org/x/sync/errgroup"

	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/rest/logging"
)

// peerLogsTimeout is how long another worker may take to send its lines.
const peerLogsTimeout = 3 * time.Second

// logCursor holds, by worker id, the time of the last line that a caller has got. One time for all workers would lose
// lines, since their clocks differ.
type logCursor map[string]time.Time

func parseLogCursor(text string) (logCursor, error) {
	cursor := logCursor{}
	if text == "" {
		return cursor, nil
	}

	encoded, err := base64.RawURLEncoding.DecodeString(text)
	if err != nil || json.Unmarshal(encoded, &cursor) != nil || cursor == nil {
		return nil, api.Errorf(http.StatusBadRequest, "cursor must be that of an earlier response, not %.50q", text)
	}
	return cursor, nil
}

func (c logCursor) String() string {
	encoded, _ := json.Marshal(c) // its times came from JSON or from a clock
	return base64.RawURLEncoding.EncodeToString(encoded)
}

// workerLogs is what one worker has answered.
type workerLogs struct {
	worker string
	logs   api.Logs
	err    error
}

// logHandlers serve the recent lines that connectors have logged.
type logHandlers struct {
	worker Worker
	peers  *peerGroup
	logs   *logging.Ring
}

func (h logHandlers) route(engine *gin.Engine) {
	engine.GET("/api/v1/logs", requireReady(h.worker), refusePipeline, respond(h.getLogs))
}

// getLogs answers with the lines that this worker and those that run a connector have logged about it.
func (h logHandlers) getLogs(c *gin.Context) (response, error) {
	query, err := parseLogQuery(c)
	if err != nil {
		return response{}, err
	}
	cursor, err := parseLogCursor(c.Query("cursor"))
	if err != nil {
		return response{}, err
	}

	workers := []string{h.peers.ownID}
	if !query.IsLocal {
		if _, err := h.worker.Info(query.Connector); err != nil {
			return response{}, err
		}
		workers = h.workersWithLogs(query.Connector)
	}

	answers := make([]workerLogs, len(workers))
	var calls errgroup.Group
	calls.SetLimit(maxPeerCalls)
	for i, worker := range workers {
		query := query
		if cursor[worker].After(query.Since) {
			query.Since = cursor[worker]
		}
		calls.Go(func() error {
			logs, err := h.readLogsOf(c.Request.Context(), worker, query)
			answers[i] = workerLogs{worker, logs, err}
			return nil
		})
	}
	_ = calls.Wait() // the errors are in the answers
	return success(mergeLogs(answers, cursor, query.Limit)), nil
}

func parseLogQuery(c *gin.Context) (query api.LogQuery, err error) {
	if err := checkQuery(c, "connector", "task", "level", "since", "limit", "cursor", "local"); err != nil {
		return query, err
	}
	invalid := func(name, expected string) (api.LogQuery, error) {
		return query, api.Errorf(http.StatusBadRequest, "%s must be %s, not %.50q", name, expected, c.Query(name))
	}

	query = api.LogQuery{Connector: c.Query("connector"), Level: c.Query("level"), Limit: api.DefaultLogLimit}
	if query.Connector == "" {
		return invalid("connector", "the name of a connector")
	}
	if _, ok := logging.ParseLevel(query.Level); !ok && query.Level != "" {
		return invalid("level", "trace, debug, info, warn or error")
	}
	if text := c.Query("task"); text != "" {
		task, err := strconv.Atoi(text)
		if err != nil || task < 0 {
			return invalid("task", "the number of a task")
		}
		query.Task = &task
	}
	if text := c.Query("since"); text != "" {
		if query.Since, err = time.Parse(time.RFC3339, text); err != nil {
			return invalid("since", "a time such as 2026-11-29T10:00:00Z")
		}
	}
	if text := c.Query("limit"); text != "" {
		if query.Limit, err = strconv.Atoi(text); err != nil || query.Limit < 1 || query.Limit > api.MaxLogLimit {
			return invalid("limit", fmt.Sprintf("from 1 to %d", api.MaxLogLimit))
		}
	}
	if query.IsLocal, err = boolQuery(c, "local"); err != nil {
		return invalid("local", "true or false")
	}
	return query, nil
}

// workersWithLogs returns the ids of this worker and of those in the states of a connector.
func (h logHandlers) workersWithLogs(connector string) []string {
	workers := []string{h.peers.ownID}
	add := func(worker string) {
		if worker != "" && !slices.Contains(workers, worker) {
			workers = append(workers, worker)
		}
	}

	status, _ := h.worker.Status(connector) // a new connector has none
	add(status.Connector.WorkerID)
	for _, task := range status.Tasks {
		add(task.WorkerID)
	}
	return workers
}

func (h logHandlers) readLogsOf(ctx context.Context, worker string, query api.LogQuery) (api.Logs, error) {
	if worker == h.peers.ownID {
		return h.logs.Read(query), nil
	}

	ctx, cancel := context.WithTimeout(ctx, peerLogsTimeout)
	defer cancel()
	query.IsLocal = true
	return h.peers.clientOf(worker).Logs(ctx, query)
}

// mergeLogs returns the last lines of all answers, and moves the cursor behind them.
func mergeLogs(answers []workerLogs, cursor logCursor, limit int) api.Logs {
	merged := api.Logs{Lines: []api.LogLine{}}
	for _, a := range answers {
		if a.err != nil {
			merged.Warnings = append(merged.Warnings, fmt.Sprintf("the lines of worker %s are missing: %v", a.worker, a.err))
			continue
		}

		merged.IsTruncated = merged.IsTruncated || a.logs.IsTruncated
		for _, line := range a.logs.Lines {
			line.Worker, cursor[a.worker] = a.worker, line.Time
			merged.Lines = append(merged.Lines, line)
		}
	}

	slices.SortStableFunc(merged.Lines, func(a, b api.LogLine) int { return a.Time.Compare(b.Time) })
	if excess := len(merged.Lines) - limit; excess > 0 {
		merged.Lines, merged.IsTruncated = merged.Lines[excess:], true
	}
	merged.Cursor = cursor.String()
	return merged
}
