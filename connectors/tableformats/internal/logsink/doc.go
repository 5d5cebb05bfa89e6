// Package logsink makes a sink connector of a format of package logtables. Its tasks run one of two targets: [Replicas] for
// the table streams of a pipeline, and one for connect-api/table for all other topics.
//
// A replica's state is part of each commit, so its records take effect exactly once. A staging table is a list of files in that
// state, which readers don't see. Other tables store no offsets: repeated upserts do no harm, and appended rows may be repeated.
package logsink
