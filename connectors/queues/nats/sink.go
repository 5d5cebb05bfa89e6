package nats

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync/atomic"

	natsgo "github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/queue"
)

// SinkConfig is the configuration of the sink.
type SinkConfig struct {
	Connection

	Subject         string `connect:"nats.subject,default=${topic},importance=high" doc:"Template of the subject. A stream must capture it."`
	ForwardsHeaders bool   `connect:"nats.forward.kafka.headers,default=true" doc:"Whether a record's headers become those of its message."`
}

// Sink is the connector nats-sink.
var Sink = connectapi.Sink[SinkConfig]{
	Info: connectapi.Info{
		Name:         "nats-sink",
		Version:      Version,
		Doc:          "Publishes records to streams of NATS JetStream, which drop those that are sent again.",
		Capabilities: &connectapi.Capabilities{AppendsOnly: connectapi.Always},
	},
	Validate: func(ctx context.Context, cfg SinkConfig) error { return queue.Check(ctx, "nats.url", cfg.check) },
	Open: func(_ context.Context, cfg SinkConfig, task connectapi.SinkContext) (connectapi.SinkTask, error) {
		options, err := cfg.options()
		return queue.NewSinkTask(task, options, cfg.connect), err
	},
}

// subject returns the template. $ begins the subjects of the server's own API.
func (c SinkConfig) subject() (*queue.Template, error) {
	if hasEmptyToken(c.Subject) {
		return nil, connectapi.ConfigErrorf("nats.subject", "nats.subject is empty, or has a dot at an end or beside another")
	}
	return queue.ParseTemplate("nats.subject", c.Subject, queue.Syntax{Separator: ".", Reserved: " *>$", MaxBytes: 1024})
}

func hasEmptyToken(subject string) bool {
	return subject == "" || subject[0] == '.' || subject[len(subject)-1] == '.' || strings.Contains(subject, "..")
}

func (c SinkConfig) check(connection *queue.Connection) error {
	if _, err := c.subject(); err != nil {
		return err
	}
	js, err := c.dial(connection)
	if err != nil {
		return err
	}
	defer js.Conn().Close()

	if strings.Contains(c.Subject, "${") {
		return nil
	}
	if _, err := js.StreamNameBySubject(connection.Context(), c.Subject); errors.Is(err, jetstream.ErrStreamNotFound) {
		return connectapi.ConfigErrorf("nats.subject", "no stream captures the subject %s; create one", c.Subject)
	}
	return nil // the user may lack the permission to ask
}

type producer struct {
	cfg      SinkConfig
	js       jetstream.JetStream
	window   *queue.Window
	subject  *queue.Template
	idPrefix string // keeps two connectors of one topic from dropping each other's messages
	inbox    string // followed by its number, the subject of the response to a message

	message  natsgo.Msg
	subjects []atomic.Pointer[string] // a ring, by the numbers of the messages
}

func (c SinkConfig) connect(window *queue.Window) (_ queue.Producer, err error) {
	p := &producer{cfg: c, window: window, idPrefix: url.PathEscape(c.Raw["name"]) + "/", inbox: natsgo.NewInbox() + "."}
	p.message.Header, p.subjects = natsgo.Header{}, make([]atomic.Pointer[string], window.Size())
	if p.subject, err = c.subject(); err != nil {
		return nil, err
	}
	if p.js, err = c.dial(window.Connection); err != nil {
		return nil, err
	}

	_, err = p.js.Conn().Subscribe(p.inbox+"*", p.handleResponse)
	return p, err
}

func (p *producer) handleResponse(response *natsgo.Msg) {
	number, err := strconv.ParseUint(response.Subject[len(p.inbox):], 10, 64)
	if err != nil {
		return
	}
	if len(response.Data) == 0 && response.Header.Get("Status") == "503" {
		p.handleUnheard(number)
		return
	}

	var ack struct {
		Stream string
		Error  *jetstream.APIError
	}
	switch err := json.Unmarshal(response.Data, &ack); {
	case ack.Error != nil && ack.Error.Code == http.StatusBadRequest:
		p.window.Confirm(number, fmt.Errorf("the stream %s refuses the message: %w", ack.Stream, ack.Error))
	case ack.Error != nil:
		p.window.Fail(fmt.Errorf("the stream %s takes no messages now: %w", ack.Stream, ack.Error))
	case err == nil && ack.Stream != "": // anything else is from another subscriber of the subject
		p.window.Confirm(number, nil)
	}
}

var errNoStream = errors.New("no stream captures the subject of the message; create one, or correct nats.subject")

// handleUnheard handles a message that nobody has received. Either its stream has no leader, or there is none.
func (p *producer) handleUnheard(number uint64) {
	subject := *p.subjectOf(number).Load()
	_, err := p.js.StreamNameBySubject(p.window.Context(), subject)
	switch {
	case !errors.Is(err, jetstream.ErrStreamNotFound):
		p.window.Fail(errors.New("JetStream is not enabled, or a stream has no leader"))
	case strings.Contains(p.cfg.Subject, "${"):
		p.window.Confirm(number, errNoStream)
	default: // no other record would do better
		p.window.Fail(errNoStream)
	}
}

func (p *producer) subjectOf(number uint64) *atomic.Pointer[string] {
	return &p.subjects[number%uint64(len(p.subjects))]
}

// Send implements [queue.Producer].
func (p *producer) Send(_ context.Context, number uint64, record *connectapi.Record) error {
	m := &p.message
	subject, err := p.subject.Fill(record)
	if err != nil {
		return err
	}
	if hasEmptyToken(subject) {
		return connectapi.DataError(errors.New("nats.subject gives a subject with an empty token for the record's topic"))
	}
	if m.Data, err = queue.AppendText(m.Data[:0], record.Value); err != nil {
		return err
	}

	clear(m.Header)
	if p.cfg.ForwardsHeaders {
		if err := queue.EachHeader(record, p.addHeader); err != nil {
			return err
		}
	}
	m.Header.Set(jetstream.MsgIDHeader, p.idPrefix+queue.MessageID(record))
	m.Subject, m.Reply = subject, p.inbox+strconv.FormatUint(number, 10)
	p.subjectOf(number).Store(&subject)

	err = p.js.Conn().PublishMsg(m)
	if errors.Is(err, natsgo.ErrMaxPayload) {
		return connectapi.DataError(fmt.Errorf("the server's max_payload is %d bytes: %w", p.js.Conn().MaxPayload(), err))
	}
	return err
}

// addHeader leaves out the source's own headers, and those with which a message would instruct the server, as to purge
// a stream.
func (p *producer) addHeader(name, text string) error {
	if lower := strings.ToLower(name); strings.HasPrefix(lower, "nats-") || strings.HasPrefix(lower, "nats.") {
		return nil
	}

	isSpecial := func(r rune) bool { return r <= ' ' || r > '~' || strings.ContainsRune(`"(),/:;<=>?@[\]{}`, r) }
	if name == "" || strings.ContainsFunc(name, isSpecial) || strings.ContainsAny(text, "\r\n") {
		return errors.New("NATS takes only headers that HTTP would; drop it, or set nats.forward.kafka.headers=false")
	}
	p.message.Header.Add(name, text)
	return nil
}

// Flush implements [queue.Producer]. The client flushes by itself.
func (p *producer) Flush() error { return nil }

// Close implements [queue.Producer].
func (p *producer) Close() { p.js.Conn().Close() }
