package rocketmq

import (
	"crypto/rand"
	"errors"
	"io"
	"time"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/penstockio/penstock/broker/internal/serving"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/wait"
)

// maxQueuedCommands is how many commands may wait for one client.
const maxQueuedCommands = 16

// telemetryStream is the stream on which a client sends its settings, and gets settings and commands.
type telemetryStream struct {
	caller   *caller
	session  *session // nil until the first settings, or until the stream is adopted
	commands chan *v2.TelemetryCommand
	replaced wait.Signal // the client has opened another stream

	lastSettings *v2.TelemetryCommand // that were sent; nil: none
	repeatDelay  time.Duration
	repeat       <-chan time.Time // when lastSettings are sent again; see missesEarlySettings
}

// errStreamSpent ends a telemetry stream without an error for the client.
var errStreamSpent = errors.New("the client is gone, or reads no further command")

// serveTelemetry serves the method Telemetry. Clients learn of an error there only from the status of gRPC.
func (s *Server) serveTelemetry(_ any, stream grpc.ServerStream) error {
	t := &telemetryStream{
		caller:   s.newCaller("Telemetry", stream),
		commands: make(chan *v2.TelemetryCommand, maxQueuedCommands),
		replaced: wait.NewSignal(),
	}
	err := t.serve()
	if errors.Is(err, errStreamSpent) {
		err = nil
	}
	outcome := s.statusOf(err)
	if t.session != nil {
		t.session.detach(t)
	}
	s.metrics.requests.WithLabelValues("Telemetry", outcome.Code.String()).Inc()

	code := codes.InvalidArgument
	switch {
	case outcome.Code == v2.Code_OK:
		return nil
	case outcome.Code == v2.Code_UNAUTHORIZED:
		code = codes.Unauthenticated
	case outcome.Code == v2.Code_FORBIDDEN:
		code = codes.PermissionDenied
	case outcome.Code == v2.Code_TOO_MANY_REQUESTS:
		code = codes.ResourceExhausted
	case outcome.Code >= v2.Code_INTERNAL_ERROR:
		code = codes.Internal
	}
	return status.Errorf(code, "%v: %s", outcome.Code, outcome.Message)
}

func (t *telemetryStream) serve() (err error) {
	c, s := t.caller, t.caller.server
	defer s.catchPanic(&err)
	if err := c.identify(); err != nil {
		return err
	}

	received, failed := make(chan *v2.Settings), make(chan error, 1)
	go func() { failed <- t.readSettings(received) }() // it ends with the stream

	// A stream without a session counts for no limit, so it may not stay.
	noSettings := time.After(s.config.StallTimeout)
	var sessionEnded <-chan struct{}
	for {
		select {
		case settings := <-received:
			if err := t.answerSettings(settings); err != nil {
				return err
			}
			noSettings, sessionEnded = nil, t.session.ctx.Done()
		case command := <-t.commands:
			if err := t.send(command); err != nil {
				return err
			}
		case <-t.repeat:
			if err := t.send(t.lastSettings); err != nil {
				return err
			}

		case err := <-failed:
			if errors.Is(err, io.EOF) || c.ctx.Err() != nil {
				return nil
			}
			return err
		case <-noSettings:
			if !t.adopt() {
				return refuse(v2.Code_REQUEST_TIMEOUT, "the client has sent no settings")
			}
			sessionEnded = t.session.ctx.Done()
		case <-sessionEnded:
			return nil
		case <-t.replaced:
			return nil
		case <-s.draining.Done():
			_ = c.send(&v2.TelemetryCommand{Status: statusOK, Command: &v2.TelemetryCommand_ReconnectEndpointsCommand{
				ReconnectEndpointsCommand: &v2.ReconnectEndpointsCommand{Nonce: rand.Text()},
			}}) // the stream ends in any case
			return nil
		}
	}
}

// adopt gives a stream without settings to the session that its client keeps alive with heartbeats, and reports whether there
// is one. Python's client opens a stream like that when its last one has broken, and writes settings five minutes later.
func (t *telemetryStream) adopt() bool {
	if t.session = t.caller.server.sessions.of(t.caller); t.session == nil {
		return false
	}
	t.session.attach(t)
	return true
}

// send sends a command. It returns errStreamSpent if the stream is of no further use.
func (t *telemetryStream) send(command *v2.TelemetryCommand) error {
	settings := command.GetSettings()
	if t.caller.send(command) != nil || readsSettingsOnce(settings) {
		return errStreamSpent
	}

	if missesEarlySettings(settings) {
		t.lastSettings, t.repeat = command, nil
		if t.repeatDelay = max(2*t.repeatDelay, firstRepeatDelay); t.repeatDelay <= lastRepeatDelay {
			t.repeat = time.After(t.repeatDelay)
		} else {
			t.repeatDelay = lastRepeatDelay
		}
	}
	return nil
}

// readSettings passes on the settings that the client sends, until the stream ends. The other things that a client can
// send are responses to commands that the server never gives.
func (t *telemetryStream) readSettings(received chan<- *v2.Settings) (err error) {
	c := t.caller
	defer c.server.catchPanic(&err)
	defer c.memory.release()

	if !c.memory.takeFirst(requestOverhead) { // until the first settings
		return c.refuseForMemory()
	}
	for isFirst := true; ; isFirst = false {
		size, err := c.readSize(maxRequestBytes)
		if err != nil {
			return err
		}
		command, watchdog := &v2.TelemetryCommand{}, c.newWatchdog(serving.RefusedReadTimeout)
		err = c.readBody(command, size, watchdog)
		watchdog.Stop()
		if err != nil {
			return err
		}

		if settings := command.GetSettings(); settings != nil {
			select {
			case received <- settings:
			case <-c.ctx.Done():
				return c.ctx.Err()
			}
		} else if isFirst {
			return refuse(v2.Code_BAD_REQUEST, "a telemetry stream must begin with settings")
		}
		c.memory.release()
	}
}

// answerSettings keeps a client's settings in its session, and sends them back with those of the server.
func (t *telemetryStream) answerSettings(settings *v2.Settings) error {
	c, s := t.caller, t.caller.server
	if s.config.CheckSession(s.Access, c.Session) != nil {
		return refuse(v2.Code_UNAUTHORIZED, "the credentials are no longer valid")
	}

	answer := proto.CloneOf(settings)
	answer.Metric = &v2.Metric{}
	var err error
	switch kind := settings.GetClientType(); {
	case kind == v2.ClientType_LITE_PUSH_CONSUMER || kind == v2.ClientType_LITE_SIMPLE_CONSUMER:
		err = refuse(v2.Code_UNRECOGNIZED_CLIENT_TYPE, "this broker has no lite topics")
	case answer.GetPublishing() != nil:
		err = s.producerSettings(c, answer)
	case answer.GetSubscription() != nil:
		err = s.consumerSettings(c, answer)
	default:
		err = refuse(v2.Code_UNRECOGNIZED_CLIENT_TYPE, "the settings are neither those of a producer nor of a consumer")
	}
	if err != nil {
		return err
	}

	se, err := s.keepAlive(c, settings)
	if err != nil {
		return err
	}
	t.session = se
	se.attach(t)
	hadSettings := se.consumer.wasTold()
	if subscription := settings.GetSubscription(); subscription != nil {
		if err := s.consumerIsAlive(c, se, subscription.Group); err != nil {
			return err
		}
	}

	if hadSettings && readsSettingsOnce(settings) {
		return nil // consumerIsAlive has queued new settings if they have changed
	}
	return t.send(&v2.TelemetryCommand{Status: statusOK, Command: &v2.TelemetryCommand_Settings{Settings: answer}})
}

// recordOverhead is about what a batch with one message without properties takes besides the body.
const recordOverhead = 512

// producerSettings fills in the settings that the server decides for a producer. Its topics need not exist.
func (s *Server) producerSettings(c *caller, settings *v2.Settings) error {
	publishing := settings.GetPublishing()
	limit := s.config.MaxBodyBytes

	// A client has one limit for all its topics, and refuses larger bodies itself. So it gets the highest one.
	highest := 0
	for _, r := range publishing.Topics {
		name, err := c.topicName(r)
		if err != nil {
			return err
		}
		if t := s.Topics.Get(name); t != nil && c.IsAllowed(access.Describe, access.Topic, name) {
			highest = max(highest, t.Config.MaxMessageBytes-recordOverhead, 1)
		} else {
			highest = limit
		}
	}
	if highest > 0 {
		limit = min(limit, highest)
	}

	publishing.MaxBodySize, publishing.ValidateMessageType = int32(limit), true
	settings.BackoffPolicy = &v2.RetryPolicy{
		MaxAttempts: 3,
		Strategy: &v2.RetryPolicy_ExponentialBackoff{ExponentialBackoff: &v2.ExponentialBackoff{
			Initial:    durationpb.New(10 * time.Millisecond),
			Max:        durationpb.New(time.Second),
			Multiplier: 2,
		}},
	}
	return nil
}
