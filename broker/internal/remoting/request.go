package remoting

import (
	"encoding/json"
	"errors"
	"fmt"
	"runtime/debug"
	"strconv"

	"github.com/penstockio/penstock/broker/internal/remoting/wire"
	"github.com/penstockio/penstock/broker/internal/serving"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/brokerinfo/producers"
)

// handler serves the requests with one code.
type handler struct {
	name string // in metrics and the audit log; it is RocketMQ's

	// serve either returns an error for the client, or sees to it that the request gets exactly one response.
	serve func(*Server, *request) error
}

var handlers = map[int]handler{
	wire.GetRoute:   {"GET_ROUTEINFO_BY_TOPIC", (*Server).getRoute},
	wire.Heartbeat:  {"HEART_BEAT", (*Server).heartbeat},
	wire.Unregister: {"UNREGISTER_CLIENT", (*Server).unregister},

	wire.Send:           {"SEND_MESSAGE", (*Server).send},
	wire.SendV2:         {"SEND_MESSAGE_V2", (*Server).send},
	wire.SendBatch:      {"SEND_BATCH_MESSAGE", (*Server).send},
	wire.EndTransaction: {"END_TRANSACTION", (*Server).endTransaction},

	wire.Pull:              {"PULL_MESSAGE", (*Server).pull},
	wire.LitePull:          {"LITE_PULL_MESSAGE", (*Server).pull},
	wire.SendBack:          {"CONSUMER_SEND_MSG_BACK", (*Server).sendBack},
	wire.CheckClientConfig: {"CHECK_CLIENT_CONFIG", (*Server).checkSubscription},
	wire.GetConsumerList:   {"GET_CONSUMER_LIST_BY_GROUP", (*Server).getConsumerList},
	wire.LockQueues:        {"LOCK_BATCH_MQ", (*Server).lockQueues},
	wire.UnlockQueues:      {"UNLOCK_BATCH_MQ", (*Server).unlockQueues},

	wire.QueryOffset:     {"QUERY_CONSUMER_OFFSET", (*Server).queryOffset},
	wire.UpdateOffset:    {"UPDATE_CONSUMER_OFFSET", (*Server).updateOffset},
	wire.SearchOffset:    {"SEARCH_OFFSET_BY_TIMESTAMP", (*Server).searchOffset},
	wire.GetMinOffset:    {"GET_MIN_OFFSET", (*Server).getBound},
	wire.GetMaxOffset:    {"GET_MAX_OFFSET", (*Server).getBound},
	wire.GetEarliestTime: {"GET_EARLIEST_MSG_STORETIME", (*Server).getEarliestTime},

	wire.QueryMessage: {"QUERY_MESSAGE", (*Server).queryMessage},
	wire.ViewMessage:  {"VIEW_MESSAGE_BY_ID", (*Server).viewMessage},

	wire.GetClusterInfo:     {"GET_BROKER_CLUSTER_INFO", (*Server).getClusterInfo},
	wire.GetRuntimeInfo:     {"GET_BROKER_RUNTIME_INFO", (*Server).getRuntimeInfo},
	wire.GetTopicList:       {"GET_ALL_TOPIC_LIST_FROM_NAMESERVER", (*Server).getTopicList},
	wire.GetTopicConfig:     {"GET_TOPIC_CONFIG", (*Server).getTopicConfig},
	wire.GetTopicStats:      {"GET_TOPIC_STATS_INFO", (*Server).getTopicStats},
	wire.UpdateTopic:        {"UPDATE_AND_CREATE_TOPIC", (*Server).updateTopic},
	wire.DeleteTopic:        {"DELETE_TOPIC_IN_BROKER", (*Server).deleteTopic},
	wire.DeleteTopicRoute:   {"DELETE_TOPIC_IN_NAMESRV", (*Server).deleteTopicRoute},
	wire.UpdateGroup:        {"UPDATE_AND_CREATE_SUBSCRIPTIONGROUP", (*Server).updateGroup},
	wire.GetConsumeStats:    {"GET_CONSUME_STATS", (*Server).getConsumeStats},
	wire.GetConnections:     {"GET_CONSUMER_CONNECTION_LIST", (*Server).getConnections},
	wire.QueryGroupsOfTopic: {"QUERY_TOPIC_CONSUME_BY_WHO", (*Server).queryGroupsOfTopic},
	wire.ResetOffset:        {"INVOKE_BROKER_TO_RESET_OFFSET", (*Server).resetOffsets},
	wire.PutKeyValue:        {"PUT_KV_CONFIG", (*Server).ignoreOrderConfig},
	wire.GetKeyValue:        {"GET_KV_CONFIG", (*Server).ignoreOrderConfig},
}

var unsupported = handler{"OTHER", func(_ *Server, r *request) error {
	return refuse(wire.NotSupported, "request type %d not supported", r.Code)
}}

// request is a request in flight. One goroutine at a time uses it.
type request struct {
	wire.Frame
	server *Server
	conn   *connection
	name   string
	user   *login // nil until the sender is known
	pools  *pools

	// malformed is the error of the first field that was missing or not valid. The methods that resolve names return
	// it, so a handler reads its numbers first.
	malformed error

	held       []holding
	reserved   int // for the response
	isFinished bool

	write producers.Write // of a send whose topic is known
}

// holding is memory that a request has taken from a budget.
type holding struct {
	from  *budget
	bytes int
}

// serve authenticates the request and calls its handler.
func (r *request) serve() {
	h, isSupported := handlers[r.Code]
	if !isSupported {
		h = unsupported
	}
	r.name = h.name

	r.run(func() (err error) {
		if r.user, err = r.conn.logIn(&r.Frame); err != nil {
			return err
		}
		r.pools = r.user.pools
		if err := r.checkQuota(access.RequestPercentage); err != nil {
			return err
		}
		r.chargeQuota(access.RequestPercentage, 100*serving.RequestCost.Seconds())
		return h.serve(r.server, r)
	})
}

// run runs a step of the request, and responds with its error. A panic ends the request, and not the broker.
func (r *request) run(step func() error) {
	defer func() {
		if cause := recover(); cause != nil {
			r.fail(r.server.notePanic(cause))
		}
	}()
	if err := step(); err != nil {
		r.fail(err)
	}
}

func (s *Server) notePanic(cause any) error {
	s.metrics.panics.Inc()
	return fmt.Errorf("a handler has panicked: %v\n%s", cause, debug.Stack())
}

// later goes on with the request in a goroutine of its own, so that the connection's next request need not wait.
func (r *request) later(step func() error) error {
	go r.run(step)
	return nil
}

// hold waits for memory, which the request keeps until it is finished.
func (r *request) hold(from *budget, bytes int) error {
	if err := from.take(r.conn.ctx, r.conn, bytes); err != nil {
		return err
	}
	r.held = append(r.held, holding{from, bytes})
	return nil
}

// holdDecoded waits for the memory that so many properties or values take when they are decoded, which can be twenty
// times that of their text. A request calls it at most once.
func (r *request) holdDecoded(count int) error {
	const (
		bytesOfEach  = 64
		maxUncounted = 128 // these are a part of requestOverhead
		maxCount     = 500_000
		maxHeld      = 8 << 20 // leaves room for the requests of others
	)

	switch {
	case count <= maxUncounted:
		return nil
	case count > maxCount:
		return refuse(wire.MessageIllegal, "the request has too many properties, keys or values: send fewer at once")
	}
	return r.hold(r.pools.decoded, min(count*bytesOfEach, maxHeld))
}

// releaseFrame frees the memory of the request's frame. Afterwards the request has neither fields nor a body.
func (r *request) releaseFrame() {
	for _, h := range r.held {
		h.from.add(r.conn, -h.bytes)
	}
	r.held, r.Fields, r.Body, r.Remark, r.Language = nil, nil, nil, "", ""
}

// reserve waits for memory with which to make the response. It replaces an earlier reservation.
func (r *request) reserve(bytes int) error {
	r.setReserved(0)
	c := r.conn
	if err := c.outbox.memory.take(c.ctx, c, bytes); err != nil {
		return err
	}
	if err := r.pools.responses.take(c.ctx, c, bytes); err != nil {
		c.outbox.memory.add(c, -bytes)
		return err
	}
	r.reserved = bytes
	return nil
}

// setReserved changes the reservation without waiting.
func (r *request) setReserved(bytes int) {
	r.conn.outbox.count(r.pools.responses, bytes-r.reserved)
	r.reserved = bytes
}

func (r *request) finish() {
	r.isFinished = true
	r.releaseFrame()
	r.setReserved(0)
	r.conn.inFlight.Done()
}

// respond sends a response, unless the client wants none, and finishes the request. See outbox.put for isPooled.
func (r *request) respond(response *wire.Frame, isPooled bool) {
	if r.isFinished { // a panic has followed the response
		return
	}

	r.server.metrics.countRequest(r.name, response.Code)
	r.noteWrite(response)
	if r.Flag&wire.FlagOneWay == 0 {
		response.Opaque, response.Flag, response.IsBinary = r.Opaque, wire.FlagResponse, r.IsBinary
		r.conn.outbox.put(response, isPooled)
	}
	r.finish()
}

// noteWrite counts a send for its producer.
func (r *request) noteWrite(response *wire.Frame) {
	if r.write.Topic == "" || r.server.Topics.Get(r.write.Topic) == nil {
		return
	}
	if response.Code != wire.Success {
		r.write.Err = errors.New(response.Remark)
	}
	r.server.Producers.Note(producers.Client{ID: r.user.clientID, User: r.user.User, Protocol: "rocketmq"}, r.write)
}

func (r *request) fail(err error) {
	code, remark := r.server.statusOf(err)
	r.withholdRefusedSendBack(err, remark)
	r.respond(&wire.Frame{Code: code, Remark: remark}, false)
}

// succeed responds with fields, which may be nil. Its result is that of the handler.
func (r *request) succeed(fields wire.Fields) error {
	r.respond(&wire.Frame{Fields: fields}, false)
	return nil
}

// succeedWithBody is like succeed for a response with a body.
func (r *request) succeedWithBody(body []byte) error {
	r.respond(&wire.Frame{Body: body}, false)
	return nil
}

// object is an object of JSON.
type object = map[string]any

// succeedWithJSON is like succeed for a response whose body is JSON.
func (r *request) succeedWithJSON(body object) error {
	encoded, err := json.Marshal(body)
	if err != nil {
		return err
	}
	return r.succeedWithBody(encoded)
}

// number returns a field that must be a number.
func (r *request) number(field string) int64 {
	n, err := strconv.ParseInt(r.Fields[field], 10, 64)
	if err != nil && r.malformed == nil {
		r.malformed = refuse(wire.SystemError, "the field %s must be a number, and is %.30q", field, r.Fields[field])
	}
	return n
}

// numberOr is like number for a field that may be missing.
func (r *request) numberOr(field string, otherwise int64) int64 {
	if r.Fields[field] == "" {
		return otherwise
	}
	return r.number(field)
}

// maxJSONBytes limits the body of a request that is not a send.
const maxJSONBytes = 1 << 20

// decodeBody decodes a body that is JSON.
func (r *request) decodeBody(into any) error {
	if len(r.Body) > maxJSONBytes {
		return refuse(wire.SystemError, "the body has more than %d bytes", maxJSONBytes)
	}
	const weightOfValue = 2 // an empty object can become a struct with several strings
	if err := r.holdDecoded(weightOfValue * wire.CountValues(r.Body)); err != nil {
		return err
	}
	if err := json.Unmarshal(r.Body, into); err != nil {
		return refuse(wire.SystemError, "the body is not the JSON of %s: %.200v", r.name, err)
	}
	return nil
}

func decimal[N int | int32 | int64](n N) string { return strconv.FormatInt(int64(n), 10) }
