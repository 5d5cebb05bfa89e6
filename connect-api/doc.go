// Package connectapi is for writing connectors for Penstock. A connector reads records from another system
// into Kafka topics (a source), or writes records from topics into another system (a sink).
//
// A connector is part of a plugin: an executable that the worker starts, and that calls serve.Main with its
// connectors. It needs no Kafka client. The worker reads and writes the topics, stores offsets, divides the
// work among workers, and restarts what has failed.
//
// # A source
//
// This is a complete plugin, except for its imports. It has one connector, which writes a number into a topic
// every second. The folder examples/plugin-go has a similar one that you can build and change.
//
//	type Config struct {
//		Topic    string        `connect:"topic,required" doc:"Topic that the numbers go to."`
//		Interval time.Duration `connect:"interval.ms,default=1000,min=1" doc:"Milliseconds between two numbers."`
//	}
//
//	func main() {
//		serve.Main(connectapi.Source[Config]{
//			Info: connectapi.Info{Name: "counter", Version: "1.0.0", Doc: "Counts."},
//			Open: open,
//		})
//	}
//
//	type task struct {
//		route *connectapi.Route
//		timer *time.Ticker
//		next  int64
//	}
//
//	var partition = connectapi.NewPartition("counter", "only")
//
//	func open(_ context.Context, cfg Config, t connectapi.SourceContext) (connectapi.SourceTask, error) {
//		s := &task{
//			route: connectapi.NewRoute(cfg.Topic, nil, connectapi.Int64Schema),
//			timer: time.NewTicker(cfg.Interval),
//		}
//		if offset, ok := t.Committed()[partition]; ok {
//			next, err := offset.Int64("next")
//			if err != nil {
//				return nil, err
//			}
//			s.next = next
//		}
//		return s, nil
//	}
//
//	func (s *task) Read(ctx context.Context, b *connectapi.Batch) error {
//		select {
//		case <-s.timer.C:
//		case <-ctx.Done():
//			return nil
//		}
//		if err := b.Add(s.route, nil, s.next); err != nil {
//			return err
//		}
//		s.next++
//		b.Position(partition, connectapi.NewOffset("next", s.next))
//		return nil
//	}
//
//	func (s *task) Close(context.Context) error {
//		s.timer.Stop()
//		return nil
//	}
//
// Build it with go build, put the executable into the worker's plugin folder, and create a connector:
//
//	curl -X POST localhost:8083/connectors -H 'Content-Type: application/json' \
//		-d '{"name": "numbers", "config": {"connector.class": "counter", "topic": "numbers"}}'
//
// # Configuration
//
// The tags of the configuration's fields define its keys: their names, types, defaults and limits, and their
// documentation. The worker checks them before your code runs. [ConfigOf] describes all options. Put checks
// of your own, such as an attempt to log in, into Validate. If your connector can work in parallel, let Tasks
// divide the work.
//
// # Offsets
//
// A source names the parts of its data that have an offset of their own, with a [Partition]. After the rows
// it has read, it adds a position with [Batch.Position]: the offset at which to go on. The worker stores this
// offset when all rows before the position are written. When the task is started again, it gets the offset in
// [SourceContext.Committed]. So after a crash no record is missing, but some may be read twice.
//
// # Schemas and values
//
// A [Route] says which topic records go to, and which schemas their keys and values have. The schemas are
// those of Kafka Connect. There are three ways to make one: take a ready one like [StringSchema], build it
// with [NewStruct] and its relatives, or derive it from a Go type with [SchemaOf].
//
// These Go types belong to the types of schemas. A null is nil:
//
//	int8, int16, int32, int64, float32, float64, bool, string, []byte
//	[]any             an array
//	map[string]any    a map whose keys are strings
//	map[any]any       any other map
//	*Struct           a struct; to encode one, a map[string]any or a Go struct with `connect` tags works, too
//
// A logical type is encoded as a primitive one: a Date as int32, for example, and a Decimal as bytes. You can
// encode a [time.Time] or a [Decimal] directly. Decoding returns the primitive value, and [Logical] converts it.
//
// [Batch.Add] takes Go values. If a connector reads many records, use [Batch.Begin], which writes them field
// by field and allocates nothing.
//
// # Sinks
//
// A [Sink] is like a source, but its task has a method Write, which gets batches of records. When Write
// returns, the records must be durable. If your sink collects records first, for example in files, implement
// [Committer], too, and make them durable in Commit. A [Value] of a record is only decoded when you ask for it,
// and [Value.Field] finds a single field. Records are valid until Write returns. [Record] says how to keep them.
//
// # Errors
//
// An error fails the task. The worker starts it again after a while, up to errors.restart.max.attempts times, but not
// if a record is to blame (see [DataError]). After [Retry] the task stays open, and the method is called again.
// [ConfigError] tells the user which configuration key is wrong. If a sink can't write one record, it calls
// [Record.Fail] and goes on with the others.
//
// # Tests
//
// Package acceptance tests a finished plugin as a worker would use it, including what happens when it is
// killed. Write one function that makes data for it, and call acceptance.Run.
//
// # Encoding
//
// Values stay encoded between the plugin and the topic, and only fields that somebody asks for are decoded. Nearly
// everything follows Avro's binary encoding; docs/internals/formats/plugin-protocol.md describes it byte by byte. A
// value can be encoded in two ways:
//
//   - As a whole, like the value of a record. Null has no encoding then, and strings and bytes are simply their
//     bytes. A [Value] has this form, and [Append] and [DecodeBytes] use it.
//   - As a part of another value. A value that may be null begins with a byte that says whether it is, and
//     strings and bytes begin with their length. A [Reader] reads this form, and AppendField, AppendInt,
//     AppendString and the like make it.
//
// # Invariants
//
//	I1  A Schema never changes. Its fingerprint is computed once.
//	I2  Decoding never panics, whatever the bytes are, and never allocates more than a constant factor of their size.
//	I3  Filling a Batch allocates no memory for single records, once its buffers are large enough.
//	I4  A row that can't be encoded leaves nothing in its Batch.
//	I5  Slices that Reader, Value, Rows and Record return refer to the memory of the batch, and are valid until it is
//	    released.
//	I6  Secrets are neither in errors nor in printed configurations. A Password prints as [hidden].
package connectapi
