// Package meilisearch is the target that keeps each table of a pipeline as a Meilisearch index. It is built on package
// tabletarget, and docs/targets/meilisearch.md is its manual.
//
// Meilisearch queues each write as a task, which may fail later. So a write returns only when its task has ended. A task
// also outlives the process that has sent it, so the target waits for queued tasks before it reports a state or whether an
// index exists.
package meilisearch
