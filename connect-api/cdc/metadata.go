package cdc

import (
	"cmp"
	"maps"
	"slices"
	"time"
	"uuid"

	connectapi "github.com/penstockio/penstock/connect-api"
)

func commonStruct(name string) *connectapi.Builder {
	return connectapi.NewStruct("io.debezium.connector.common." + name).Version(1)
}

var transactionBlockSchema = connectapi.NewStruct("event.block").Version(1).Optional().
	Field("id", connectapi.StringSchema).
	Field("total_order", connectapi.Int64Schema).
	Field("data_collection_order", connectapi.Int64Schema).
	MustBuild()

// metadataRoutes are the routes of records that are not about rows.
type metadataRoutes struct {
	transactions, heartbeats, notifications *connectapi.Route
	messages                                *connectapi.Route // nil until UseMessages is called
}

func newMetadataRoutes(s *Settings) metadataRoutes {
	tableCount := connectapi.NewStruct("event.collection").Version(1).Optional().
		Field("data_collection", connectapi.StringSchema).
		Field("event_count", connectapi.Int64Schema).
		MustBuild()
	details := connectapi.NewMap(connectapi.StringSchema, connectapi.OptionalStringSchema).Optional().MustBuild()

	return metadataRoutes{
		transactions: &connectapi.Route{
			Topic: s.Prefix + s.Delimiter + s.TransactionTopic,
			Key:   commonStruct("TransactionMetadataKey").Field("id", connectapi.StringSchema).MustBuild(),
			Value: commonStruct("TransactionMetadataValue").
				Field("status", connectapi.StringSchema).
				Field("id", connectapi.StringSchema).
				Field("event_count", connectapi.OptionalInt64Schema).
				Field("data_collections", connectapi.NewArray(tableCount).Optional().MustBuild()).
				Field("ts_ms", connectapi.Int64Schema).
				MustBuild(),
		},
		heartbeats: &connectapi.Route{
			Topic: cmp.Or(s.HeartbeatTopic, s.HeartbeatPrefix+s.Delimiter+s.Prefix),
			Key:   commonStruct("ServerNameKey").Field("serverName", connectapi.StringSchema).MustBuild(),
			Value: commonStruct("Heartbeat").Field("ts_ms", connectapi.Int64Schema).MustBuild(),
		},
		notifications: &connectapi.Route{
			Topic: s.NotificationTopic,
			Key:   commonStruct("NotificationKey").Field("id", connectapi.StringSchema).MustBuild(),
			Value: commonStruct("Notification").
				Field("id", connectapi.StringSchema).
				Field("type", connectapi.StringSchema).
				Field("aggregate_type", connectapi.StringSchema).
				Field("additional_data", details).
				Field("timestamp", connectapi.Int64Schema).
				MustBuild(),
		},
	}
}

// transaction counts the events of the transaction that is being sent.
type transaction struct {
	id      string // empty: there is none, or no metadata is sent
	beginID string // in its BEGIN record
	millis  int64
	events  int64
	byTable map[string]int64
}

// BeginTransaction makes the following changes name a transaction. Its BEGIN record is added with its first event, so
// transactions on tables that are not captured leave no trace. Call it only if Config.SendsTransactions is set.
func (w *Writer) BeginTransaction(id string, committed time.Time) {
	w.transaction = transaction{id: id, beginID: id, millis: committed.UnixMilli(), byTable: map[string]int64{}}
}

// RenameTransaction sets the id that the following changes, or the END record, give their transaction.
func (w *Writer) RenameTransaction(id string) {
	w.transaction.id = id
}

// EndTransaction counts a transaction, and adds its END record if it had events.
func (w *Writer) EndTransaction() {
	w.counts.transactions++
	if w.transaction.events > 0 {
		w.addTransactionRecord("END", w.transaction.id)
	}
	w.AbandonTransaction()
}

// AbandonTransaction forgets the transaction. It is for one that will be read again.
func (w *Writer) AbandonTransaction() {
	w.transaction = transaction{}
}

func (w *Writer) countEvent(table string, isRepeated bool) {
	t := &w.transaction
	if t.id == "" {
		return
	}

	if t.events == 0 && !isRepeated {
		w.addTransactionRecord("BEGIN", t.beginID)
	}
	t.events++
	t.byTable[table]++
}

// appendBlock appends the field transaction of the event that was counted last.
func (t *transaction) appendBlock(dst []byte, table string) []byte {
	if t.id == "" {
		return connectapi.AppendNull(dst)
	}

	dst = connectapi.AppendString(connectapi.AppendNotNull(dst), t.id)
	dst = connectapi.AppendInt(dst, t.events)
	return connectapi.AppendInt(dst, t.byTable[table])
}

func (w *Writer) addTransactionRecord(status, id string) {
	t := &w.transaction
	value := connectapi.AppendString(nil, status)
	value = connectapi.AppendString(value, id)

	if t.events == 0 {
		value = connectapi.AppendNull(connectapi.AppendNull(value))
	} else {
		value = connectapi.AppendInt(connectapi.AppendNotNull(value), t.events)
		value = connectapi.AppendBlock(connectapi.AppendNotNull(value), len(t.byTable))
		for _, table := range slices.Sorted(maps.Keys(t.byTable)) {
			value = connectapi.AppendString(connectapi.AppendNotNull(value), table)
			value = connectapi.AppendInt(value, t.byTable[table])
		}
		value = connectapi.AppendEnd(value)
	}

	w.Add(w.routes.transactions, connectapi.AppendString(nil, id), connectapi.AppendInt(value, t.millis))
}

// addHeartbeat adds a heartbeat record.
func (w *Writer) addHeartbeat() {
	key := connectapi.AppendString(nil, w.settings.Prefix)
	w.Add(w.routes.heartbeats, key, connectapi.AppendInt(nil, time.Now().UnixMilli()))
}

// notification is a message about the progress of a snapshot.
type notification struct {
	ID      string // of the signal that has started the snapshot
	Subject string // "Initial Snapshot" or "Incremental Snapshot"
	Type    string // such as STARTED, TABLE_SCAN_COMPLETED or COMPLETED
	Details map[string]string
}

func (s *Settings) sendsNotifications() bool {
	return slices.Contains(s.NotificationChannels, "sink")
}

// notifyOfSnapshot adds a notification about a consistent snapshot.
func (w *Writer) notifyOfSnapshot(kind string, details map[string]string) {
	w.addNotification(notification{ID: uuid.New().String(), Subject: "Initial Snapshot", Type: kind, Details: details})
}

func (w *Writer) notifyOfIncremental(signalID, kind string, details map[string]string) {
	w.addNotification(notification{ID: signalID, Subject: "Incremental Snapshot", Type: kind, Details: details})
}

// addNotification adds a notification, if the configuration has a topic for them.
func (w *Writer) addNotification(n notification) {
	if !w.settings.sendsNotifications() {
		return
	}
	details := map[string]string{"connector_name": w.settings.Prefix}
	maps.Copy(details, n.Details)

	var value []byte
	for _, text := range []string{n.ID, n.Type, n.Subject} {
		value = connectapi.AppendString(value, text)
	}
	value = connectapi.AppendBlock(connectapi.AppendNotNull(value), len(details))
	for _, name := range slices.Sorted(maps.Keys(details)) {
		value = connectapi.AppendString(value, name)
		value = connectapi.AppendString(connectapi.AppendNotNull(value), details[name])
	}
	value = connectapi.AppendInt(connectapi.AppendEnd(value), time.Now().UnixMilli())

	w.Add(w.routes.notifications, connectapi.AppendString(nil, n.ID), value)
}
