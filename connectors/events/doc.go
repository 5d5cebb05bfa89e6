// Package events declares the target of pipelines that writes change events into topics: its URL, its settings and its plan.
//
// It has no task. That needs the worker's Kafka clients, converters and ACLs, so the worker runs it (runtime/internal/eventwriter).
package events
