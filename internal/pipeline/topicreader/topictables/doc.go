// Package topictables turns the decoded messages of topics into the changes of table streams. It is for Penstock's own
// source of topics (internal/pipeline/topicreader), and may change in any release. It does no input or output.
//
// A [tablesource.Source] can read each table again, and the engine relies on that whenever a table changes. A topic
// can't promise it. So this package takes only the rules from the engine, and changes its tables in place:
//
//   - A [Table] has the columns of one topic. They only grow (columns.go, types.go), so they also fit each earlier message.
//   - An [Event] is a parsed message. Its [Stamp] orders the partitions of a topic (order.go), and tells repeats
//     (trail.go, scattered.go). MongoDB's events become rows with two columns (documents.go).
//   - [Table.Convert] applies the rules to an event (changes.go), and finds unchanged TOAST values (recall.go). It
//     does not trust old rows that may be partial (oldrows.go), and pauses at damaged values (losses.go).
//   - A [Stream] has the tables that the rules give one name, and their definition.
//
// An error is about one message, unless it is an [Obstacle]. Exported fields with JSON tags are stored: see
// docs/internals/formats/topics.md.
package topictables
