// Package housekeeping decides when package upkeep runs on the tables of a task.
//
// A table that has changed gets a routine run at an interval, which does all that is worth doing. In a bucket each run costs
// requests, so the replicas of a pipeline have a long interval there. But a replica is also looked at after each commit, which
// takes no request, and gets an urgent run when its files would slow queries down. A replica that has stopped changing gets a last
// run when its snapshots are overdue.
//
// Several tables are maintained at once, and the one that has waited longest is next.
package housekeeping
