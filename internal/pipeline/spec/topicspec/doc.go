// Package topicspec has the settings of a pipeline's source that reads topics, and decides which topics those are. The
// pipeline's compiler writes the settings, the plugin events declares them, and package internal/pipeline/topicreader
// carries them out.
package topicspec
