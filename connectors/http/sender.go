package http

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"net/http"
	"slices"
	"sync"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/backoff"
	"github.com/penstockio/penstock/connect-api/httpclient"
	"github.com/penstockio/penstock/internal/settingname"
)

// sender is a task of the sink.
type sender struct {
	cfg          SinkConfig
	host         connectapi.SinkContext
	client       *client
	encoder      *encoder
	retriedCodes map[int]bool
	seed         maphash.Seed

	lanes     []lane
	isPlanned bool      // the lanes have the rest of the batch, with which Write is called again
	resumeAt  time.Time // the end of the last pause

	mu       sync.Mutex
	failures map[int]error // of the batch's records, by their index
}

// lane has requests that are sent in their order.
type lane struct {
	messages []message   // reused
	requests [][]message // that are left

	retries int // of the first request, as max.retries counts them
	backoff backoff.Backoff
	err     error // why the lane has stopped
}

func newSender(cfg SinkConfig, host connectapi.SinkContext) (*sender, error) {
	s := &sender{cfg: cfg, host: host, seed: maphash.MakeSeed(), failures: map[int]error{}}
	s.lanes = slices.Repeat([]lane{{backoff: cfg.newBackoff()}}, cfg.Lanes)

	var errs [3]error
	s.client, errs[0] = cfg.newClient()
	s.encoder, errs[1] = newEncoder(cfg)
	s.retriedCodes, errs[2] = cfg.retriedCodes()
	if err := errors.Join(errs[:]...); err != nil {
		return nil, err
	}

	s.client.http.MaxBodyBytes, s.client.http.TruncatesBody = 64<<10, true
	return s, nil
}

var errPaused = errors.New("the server has asked for a pause with Retry-After")

// Write implements [connectapi.SinkTask].
func (s *sender) Write(ctx context.Context, records *connectapi.Records) error {
	if !s.isPlanned {
		s.plan(records)
		s.isPlanned = true
	} else if pause := time.Until(s.resumeAt); pause > 0 { // the worker's own limit for pauses is below Retry-After
		return connectapi.Retry(errPaused, pause)
	}

	var running sync.WaitGroup
	for i := range s.lanes[1:] {
		running.Go(func() { s.run(ctx, &s.lanes[i+1]) })
	}
	s.run(ctx, &s.lanes[0])
	running.Wait()
	if err := s.laneError(); err != nil {
		return fmt.Errorf("sending to %s: %w", settingname.Of("http.url"), err)
	}

	s.isPlanned = false
	if len(s.failures) == 0 {
		return nil
	}
	index := 0
	for record := range records.All() {
		if err := s.failures[index]; err != nil {
			record.Fail(err)
		}
		index++
	}
	clear(s.failures)
	return nil
}

// plan deals the records to the lanes.
func (s *sender) plan(records *connectapi.Records) {
	s.encoder.values = s.encoder.values[:0]
	for i := range s.lanes {
		s.lanes[i].messages = s.lanes[i].messages[:0]
	}

	index := 0
	for record := range records.All() {
		if err := s.add(index, record); err != nil && !s.fail(index, err) {
			break
		}
		index++
	}

	for i := range s.lanes {
		s.lanes[i].requests = s.divide(s.lanes[i].messages, s.cfg.BatchBytes)
	}
}

func (s *sender) add(index int, record *connectapi.Record) error {
	if record.Value.IsNull() && s.cfg.OnNull != "delete" {
		switch s.cfg.OnNull {
		case "fail":
			return errors.New("the record is a tombstone, and behavior.on.null.values is fail")
		case "log":
			s.host.Log().Info("skipping a tombstone", "topic", record.Topic, "partition", record.Partition, "offset", record.Offset)
		}
		return nil
	}

	m, err := s.encoder.encode(index, record)
	if err != nil {
		return err
	}

	choice := uint64(index / s.encoder.framing.maxRecords)
	if !record.Key.IsNull() && len(s.lanes) > 1 {
		choice = maphash.Bytes(s.seed, record.Key.Encoded())
	}
	l := &s.lanes[choice%uint64(len(s.lanes))]
	l.messages = append(l.messages, m)
	return nil
}

// divide returns the messages of each request. Only a body with a single message may exceed maxBytes.
func (s *sender) divide(messages []message, maxBytes int) (requests [][]message) {
	f := &s.encoder.framing
	room := maxBytes - len(f.prefix) - len(f.suffix)

	start, size := 0, 0
	for i, m := range messages {
		isFull := i-start == f.maxRecords || size+len(m.value) > room
		if i > start && (isFull || m.isDelete || m.address != messages[start].address) {
			requests, start, size = append(requests, messages[start:i]), i, 0
		}
		size += len(m.value) + len(f.separator)
	}

	if start < len(messages) {
		requests = append(requests, messages[start:])
	}
	return requests
}

// fail notes that a record has failed, and reports whether later ones are still sent.
func (s *sender) fail(index int, err error) (goesOn bool) {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.failures[index] = err
	return !connectapi.EndsAtFailure(s.host)
}

// run sends the requests of a lane, until one has to wait. It halves one that is refused, to find the records at fault.
func (s *sender) run(ctx context.Context, l *lane) {
	for l.err = nil; len(l.requests) > 0; {
		messages := l.requests[0]
		err := s.send(ctx, l, messages)
		if err != nil && connectapi.KindOf(err) != connectapi.Data {
			l.err = err
			return
		}

		l.requests, l.retries = l.requests[1:], 0
		l.backoff.Reset()
		if half := len(messages) / 2; err != nil && half > 0 {
			l.requests = slices.Insert(l.requests, 0, messages[:half], messages[half:])
		} else if err != nil && !s.fail(messages[0].index, err) {
			l.requests = nil
		}
	}
}

// send makes one request. An error is of the kind Data if the messages are at fault (I2).
func (s *sender) send(ctx context.Context, l *lane, messages []message) error {
	response, err := s.client.do(ctx, s.encoder.request(messages))
	if err != nil {
		return err
	}
	status, hasFailed := errors.AsType[*httpclient.StatusError](response.Err())
	if !hasFailed {
		return nil
	}

	code := status.Code
	isMissing := code == http.StatusNotFound || code == http.StatusGone
	isWrongURL := code < 400 || code == http.StatusMethodNotAllowed || isMissing && !s.encoder.namesRecords()

	switch {
	case isMissing && messages[0].isDelete:
		return nil
	case isOutage(code):
		return connectapi.Retry(status, status.RetryAfter)
	case (status.IsTransient() || s.retriedCodes[code]) && (s.cfg.MaxRetries < 0 || l.retries < s.cfg.MaxRetries):
		l.retries++
		return connectapi.Retry(status, status.RetryAfter)
	case isWrongURL:
		return fmt.Errorf("%w: check %s and request.method; redirects are not followed",
			status, settingname.Of("http.url"))
	case code == http.StatusUnsupportedMediaType, code == http.StatusProxyAuthRequired:
		return fmt.Errorf("%w: check http.headers.content.type and the proxy", status)
	}
	return connectapi.DataError(fmt.Errorf("%w: %.300q", status, response.Body))
}

func isOutage(code int) bool {
	return code == http.StatusTooManyRequests || code >= http.StatusBadGateway && code <= http.StatusGatewayTimeout
}

// laneError returns an error that ends the task, or else the one that asks for the longest pause.
func (s *sender) laneError() (err error) {
	var longest time.Duration
	for i := range s.lanes {
		l := &s.lanes[i]
		if l.err == nil {
			continue
		}
		e := connectapi.AsError(l.err)
		if e.Kind != connectapi.Transient {
			return l.err
		}

		if pause := cmp.Or(e.RetryAfter, l.backoff.Next()); pause >= longest {
			err, longest = connectapi.Retry(e.Err, pause), pause
		}
	}

	s.resumeAt = time.Now().Add(longest)
	return err
}

// Close implements [connectapi.SinkTask].
func (s *sender) Close(context.Context) error {
	s.client.transport.CloseIdleConnections()
	return nil
}
