// Package topicloads loads tables through their topics. A consistent snapshot reads the rows of each job, and they are sent in
// blocks between a LoadBegin and a LoadEnd, while the changes of all tables wait.
//
// Pipelines load in ranges instead, unless one of their plugins can't, or unless each row also has to become an event.
// This package adapts those cases to the engine: [Loader] is its source.Loader, and a [Writer] takes the rows of one
// job. The task reads the snapshot, and keeps the progress of each job in its offset.
package topicloads
