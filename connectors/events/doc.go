// Package events declares both ends of pipelines with kafka://: the target that writes change events into topics, and
// the source that reads topics.
//
// Neither has a task. That needs the worker's Kafka clients, converters and ACLs, so the worker runs it
// (internal/pipeline/eventwriter and internal/pipeline/topicreader).
package events
