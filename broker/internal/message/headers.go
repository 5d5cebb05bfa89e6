package message

import "github.com/penstockio/penstock/broker/batch"

// The system headers. Their values are UTF-8 text, and times are Unix milliseconds as decimal digits.
const (
	HeaderID           = "UNIQ_KEY"
	HeaderTag          = "TAGS"
	HeaderKeys         = "KEYS" // may be repeated; spaces separate the keys in one value
	HeaderGroup        = "__SHARDINGKEY"
	HeaderType         = "MSG_TYPE" // only DELAY and TRANSACTION
	HeaderBornTime     = "BORN_TIMESTAMP"
	HeaderBornHost     = "__BORNHOST"
	HeaderDeliveryTime = "TIMER_DELIVER_MS"
	HeaderTraceParent  = "traceparent"   // a trace context in the form of W3C
	HeaderTraceContext = "TRACE_CONTEXT" // one in any other form

	// A dead letter has these three.
	HeaderOriginTopic = "DLQ_ORIGIN_TOPIC"
	HeaderOriginID    = "DLQ_ORIGIN_MESSAGE_ID"
	HeaderOriginGroup = "ORIGIN_GROUP"
)

const (
	// PropertyTombstone is "true" in the message for a record whose value is null.
	PropertyTombstone = "__TOMBSTONE"

	// BinarySuffix follows the name of a property whose value is in base64, because that of its header is not UTF-8.
	BinarySuffix = "#b64"
)

// isReserved reports whether RocketMQ or this package keeps a property name for itself.
func isReserved(name string) bool {
	switch name {
	case HeaderID, HeaderTag, HeaderKeys, HeaderGroup, HeaderType, HeaderBornTime, HeaderBornHost, HeaderDeliveryTime,
		HeaderTraceContext, HeaderOriginTopic, HeaderOriginID, PropertyTombstone:
		return true
	case "1ST_POP_TIME", "ARRIVE_TIME", "BUYER_ID", "CLUSTER", "CONSUME_START_TIME", "CORRECTION_FLAG", "CORRELATION_ID",
		"DELAY", "DUP_INFO", "EXTEND_UNIQ_INFO", "INNER_MULTI_QUEUE_OFFSET", "INSTANCE_ID", "LITE_TOPIC", "MAX_OFFSET",
		"MAX_RECONSUME_TIMES", "MIN_OFFSET", "MQ2_FLAG", "MSG_REGION", "ORIGIN_MESSAGE_ID", "PGROUP", "POP_CK",
		"POP_CK_OFFSET", "PUSH_REPLY_TIME", "REAL_QID", "REAL_TOPIC", "RECONSUME_TIME", "REPLY_TO_CLIENT", "RETRY_TOPIC",
		"TIMER_DELAY_LEVEL", "TIMER_DELAY_MS", "TIMER_DELAY_SEC", "TIMER_DEL_UNIQKEY", "TIMER_DEQUEUE_MS",
		"TIMER_ENQUEUE_MS", "TIMER_OUT_MS", "TIMER_ROLL_TIMES", "TRACE_ON", "TRANSFER_FLAG", "TRAN_MSG",
		"TRAN_PREPARED_QUEUE_OFFSET", "TTL", "WAIT", "_SYS_MSG_PRIORITY_", "__CRC32#":
		return true
	}
	return false
}

// Header returns the value of a record's last header with a name, or nil.
func Header(r batch.Record, name string) []byte {
	for i := len(r.Headers) - 1; i >= 0; i-- {
		if r.Headers[i].Key == name {
			return r.Headers[i].Value
		}
	}
	return nil
}

// Group returns the message group of a record, or nil. The key stands in for the header only on a FIFO topic.
func Group(r batch.Record, isFIFOTopic bool) []byte {
	if group := Header(r, HeaderGroup); len(group) > 0 {
		return group
	}
	if isFIFOTopic && len(r.Key) > 0 {
		return r.Key
	}
	return nil
}

// isTraceParent reports whether a text has the form of W3C's traceparent.
func isTraceParent(text string) bool {
	if len(text) != 55 {
		return false
	}

	for i, c := range []byte(text) {
		isHex := c >= '0' && c <= '9' || c >= 'a' && c <= 'f'
		wantsHyphen := i == 2 || i == 35 || i == 52
		if wantsHyphen && c != '-' || !wantsHyphen && !isHex {
			return false
		}
	}
	return true
}
