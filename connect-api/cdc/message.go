package cdc

import connectapi "github.com/penstockio/penstock/connect-api"

// messageCollection is the name under which the metadata of a transaction counts its messages, since they have no table.
const messageCollection = "LOGICAL_DECODING_MESSAGE"

// Message is something that an application has written into the log itself. It goes to the topic
// <prefix>.message.
type Message struct {
	Prefix     string
	Content    []byte // encoded with the schema that was passed to UseMessages
	Source     []byte
	IsRepeated bool // as in Change
}

// UseMessages prepares the writer for messages with these schemas of their source block and their content.
func (w *Writer) UseMessages(source *connectapi.Schema, content *connectapi.Builder) {
	named := func(name string) *connectapi.Builder {
		return connectapi.NewStruct("io.debezium.connector." + w.connector + "." + name).Version(1)
	}
	block := named("Message").
		Field("prefix", connectapi.OptionalStringSchema).
		Field("content", content.Optional().MustBuild()).
		MustBuild()

	w.routes.messages = &connectapi.Route{
		Topic: w.settings.Prefix + ".message",
		Key:   named("MessageKey").Field("prefix", connectapi.OptionalStringSchema).MustBuild(),
		Value: named("MessageValue").
			Field("op", connectapi.StringSchema).
			Field("ts_ms", connectapi.OptionalInt64Schema).
			Field("source", source).
			Field("transaction", transactionBlockSchema).
			Field("message", block).
			MustBuild(),
	}
}

// AddMessage adds the record for a message.
func (w *Writer) AddMessage(m Message) {
	w.countEvent(messageCollection, m.IsRepeated)
	if m.IsRepeated {
		return
	}
	key := connectapi.AppendString(connectapi.AppendNotNull(nil), m.Prefix)

	w.box.Current.NoteTime()
	value := connectapi.AppendString(nil, "m")
	value = connectapi.AppendInt(connectapi.AppendNotNull(value), w.box.Current.Millis)
	value = w.transaction.appendBlock(append(value, m.Source...), messageCollection)
	value = append(connectapi.AppendNotNull(append(value, key...)), m.Content...)
	w.Add(w.routes.messages, key, value)
}
