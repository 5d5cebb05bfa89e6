package rocketmq

import (
	"context"
	"errors"
	"io"
	"testing"
	"time"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/durationpb"
)

func withShortStallTimeout(h *harness) { h.cfg.StallTimeout = 500 * time.Millisecond }

// openSilentStream opens a telemetry stream on which the client writes nothing. It ends after a minute.
func (c *client) openSilentStream() v2.MessagingService_TelemetryClient {
	ctx, cancel := context.WithTimeout(c.ctx, time.Minute)
	c.t.Cleanup(cancel)
	stream, err := c.Telemetry(ctx)
	must(c.t, err)
	return stream
}

func TestResponseIsDoubtedIfTheNextReceiveOfAGoConsumerComesAtItsDeadline(t *testing.T) {
	const lostResponses = "penstock_rocketmq_lost_responses_total"
	h := newHarness(t)
	c := h.client("consumer", languageKey, "GO")
	receive := func(attemptID string, timeout time.Duration) (hasMessages bool, ended <-chan struct{}) {
		req := receiveFrom("orders", "g")
		req.AutoRenew, req.AttemptId = true, &attemptID
		ctx, cancel := context.WithTimeout(c.ctx, timeout)
		t.Cleanup(cancel)
		_, messages, _ := c.tryReceive(ctx, req)
		return len(messages) > 0, ctx.Done()
	}
	receive("joins", time.Hour)

	c.send(newMessage("orders", "arrives"))
	receive("in time", time.Hour)
	receive("follows at once", time.Hour)
	if got := h.metric(lostResponses, ""); got != 0 {
		t.Fatalf("%v responses are doubted, although the next receive came at once", got)
	}

	for hasMessages, timeout := false, 100*time.Millisecond; !hasMessages; timeout *= 2 { // longer on a busy machine
		c.send(newMessage("orders", "lost"))
		var timedOut <-chan struct{}
		hasMessages, timedOut = receive(timeout.String(), timeout)
		<-timedOut
	}
	receive("follows the timeout", time.Hour)
	if h.metric(lostResponses, "") == 0 {
		t.Error("the response is not doubted")
	}
}

func TestNodeClientGetsItsSettingsAgain(t *testing.T) {
	settings := settingsOfProducer("orders", "steps")
	settings.UserAgent = &v2.UA{Language: v2.Language_NODE_JS}
	stream := newHarness(t).client("node").openSilentStream()

	must(t, stream.Send(&v2.TelemetryCommand{Command: &v2.TelemetryCommand_Settings{Settings: settings}}))

	for range 3 {
		if command, err := stream.Recv(); command.GetSettings().GetPublishing().GetMaxBodySize() == 0 {
			t.Fatalf("the client got %v, %v", command, err)
		}
	}
}

func TestProducerThatSendsNoSettingsAfterARestartGetsChecks(t *testing.T) {
	h := newHarness(t, withShortStallTimeout)
	c := h.client("python")
	c.heartbeatAs(v2.ClientType_PRODUCER)
	expectCode(t, c.route("orders", nil).Status, v2.Code_OK)
	m := newTransactionalMessage("orphan")
	m.SystemProperties.OrphanedTransactionRecoveryDuration = durationpb.New(time.Millisecond)
	entry := c.send(m)

	stream, ofStranger := c.openSilentStream(), h.client("without a session").openSilentStream()

	if command, err := stream.Recv(); command.GetRecoverOrphanedTransactionCommand().GetTransactionId() != entry.TransactionId {
		t.Errorf("the producer got %v, %v", command, err)
	}
	if _, err := ofStranger.Recv(); status.Code(err) != codes.InvalidArgument {
		t.Errorf("a silent stream without a session got %v", err)
	}
}

func TestPythonPushConsumerGetsNewRetryDelaysOnAStreamThatItReads(t *testing.T) {
	h := newHarness(t, withShortStallTimeout)
	c := h.client("python")
	settings := settingsOfPushConsumer("g", "orders")
	settings.UserAgent = &v2.UA{Language: v2.Language_PYTHON}
	write := &v2.TelemetryCommand{Command: &v2.TelemetryCommand_Settings{Settings: settings}}
	first := c.openSilentStream()
	must(t, first.Send(write))
	_, err := first.Recv()
	must(t, err)
	if _, err := first.Recv(); !errors.Is(err, io.EOF) {
		t.Fatalf("the stream that the client no longer reads got %v", err)
	}

	second := c.openSilentStream()
	must(t, second.Send(write)) // a response would be the last thing that the client reads
	eventually(t, "the stream is the session's", func() bool { return h.sessions.list()[0].queuedCommands() == 0 })
	h.alterGroup("g", "penstock.share.retry.delays", "2s,3s")
	expectCode(t, c.heartbeatAs(v2.ClientType_PUSH_CONSUMER), v2.Code_OK)

	if command, err := second.Recv(); len(command.GetSettings().GetBackoffPolicy().GetCustomizedBackoff().GetNext()) != 2 {
		t.Errorf("the first command is %v, %v", command, err)
	}
}
