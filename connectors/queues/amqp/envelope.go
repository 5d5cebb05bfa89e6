package amqp

import (
	"cmp"
	"strings"
	"time"

	goamqp "github.com/Azure/go-amqp"

	connectapi "github.com/penstockio/penstock/connect-api"
)

var (
	keySchema = connectapi.NewStruct("io.confluent.connect.jms.Key").Field("messageID", connectapi.StringSchema).MustBuild()

	destinationSchema = connectapi.NewStruct("io.confluent.connect.jms.Destination").
				Field("destinationType", connectapi.StringSchema).
				Field("name", connectapi.StringSchema).
				Optional().MustBuild()

	propertySchema = connectapi.NewStruct("io.confluent.connect.jms.PropertyValue").
			Field("propertyType", connectapi.StringSchema).
			Field("boolean", connectapi.OptionalBooleanSchema).
			Field("byte", connectapi.OptionalInt8Schema).
			Field("short", connectapi.OptionalInt16Schema).
			Field("integer", connectapi.OptionalInt32Schema).
			Field("long", connectapi.OptionalInt64Schema).
			Field("float", connectapi.OptionalFloat32Schema).
			Field("double", connectapi.OptionalFloat64Schema).
			Field("string", connectapi.OptionalStringSchema).
			MustBuild()

	valueSchema = connectapi.NewStruct("io.confluent.connect.jms.Value").
			Field("messageID", connectapi.StringSchema).
			Field("messageType", connectapi.StringSchema).
			Field("timestamp", connectapi.Int64Schema).
			Field("deliveryMode", connectapi.Int32Schema).
			Field("correlationID", connectapi.OptionalStringSchema).
			Field("replyTo", destinationSchema).
			Field("destination", destinationSchema).
			Field("redelivered", connectapi.BooleanSchema).
			Field("type", connectapi.OptionalStringSchema).
			Field("expiration", connectapi.Int64Schema).
			Field("priority", connectapi.Int32Schema).
			Field("properties", connectapi.NewMap(connectapi.StringSchema, propertySchema).MustBuild()).
			Field("bytes", connectapi.OptionalBytesSchema).
			Field("map", connectapi.NewMap(connectapi.StringSchema, propertySchema).Optional().MustBuild()).
			Field("text", connectapi.OptionalStringSchema).
			MustBuild()
)

// The delivery modes and the default priority of JMS.
const (
	nonPersistent   = 1
	persistent      = 2
	defaultPriority = 4
)

// envelope makes records whose value is a struct with a whole JMS message.
type envelope struct {
	route       *connectapi.Route
	destination map[string]any
}

func newEnvelope(c SourceConfig) *envelope {
	return &envelope{
		route:       connectapi.NewRoute(c.Topic, keySchema, valueSchema),
		destination: map[string]any{"destinationType": c.DestinationType, "name": c.Destination},
	}
}

func (e *envelope) append(b *connectapi.Batch, m *goamqp.Message, body []byte, createdAt time.Time) error {
	properties, header := cmp.Or(m.Properties, &noProperties), cmp.Or(m.Header,
		&goamqp.MessageHeader{Priority: defaultPriority})
	id := validText(properties.MessageID)
	value := map[string]any{
		"messageID":    id,
		"timestamp":    millisOf(properties.CreationTime),
		"deliveryMode": nonPersistent,
		"destination":  e.destination,
		"redelivered":  header.DeliveryCount > 0,
		"expiration":   millisOf(properties.AbsoluteExpiryTime),
		"priority":     int32(header.Priority),
		"properties":   typedValues(m.ApplicationProperties),
	}
	if header.Durable {
		value["deliveryMode"] = persistent
	}
	if properties.CorrelationID != nil {
		value["correlationID"] = validText(properties.CorrelationID)
	}
	if properties.Subject != nil {
		value["type"] = validText(properties.Subject)
	}
	if properties.ReplyTo != nil {
		value["replyTo"] = map[string]any{"destinationType": replyType(m), "name": validText(properties.ReplyTo)}
	}

	switch content := m.Value.(type) {
	case string:
		value["messageType"], value["text"] = "text", validText(content)
	case map[string]any:
		value["messageType"], value["map"] = "map", typedValues(content)
	default:
		value["messageType"], value["bytes"] = "bytes", append([]byte{}, body...)
	}

	row := b.Begin(e.route, createdAt)
	row.Key.Any(map[string]any{"messageID": id})
	row.Value.Any(value)
	return row.End()
}

func validText(value any) string { return strings.ToValidUTF8(textOf(value), "\uFFFD") }

func millisOf(t *time.Time) int64 {
	if t == nil {
		return 0
	}
	return t.UnixMilli()
}

// replyType reads the annotation of the JMS mapping, which is odd for topics.
func replyType(m *goamqp.Message) string {
	if kind, _ := m.Annotations["x-opt-jms-reply-to"].(int8); kind%2 == 1 {
		return "topic"
	}
	return "queue"
}

// typedValues returns the values of propertySchema. A type that JMS lacks becomes a string.
func typedValues(values map[string]any) map[string]any {
	typed := make(map[string]any, len(values))
	for name, value := range values {
		kind := "string"
		switch value.(type) {
		case bool:
			kind = "boolean"
		case int8:
			kind = "byte"
		case int16:
			kind = "short"
		case int32:
			kind = "integer"
		case int64:
			kind = "long"
		case float32:
			kind = "float"
		case float64:
			kind = "double"
		case nil:
		default:
			value = validText(value)
		}
		typed[validText(name)] = map[string]any{"propertyType": kind, kind: value}
	}
	return typed
}
