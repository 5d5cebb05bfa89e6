// Package topicwatch lets a worker learn what has changed on the broker of its own process.
//
// In Kafka's protocol a client has to ask about all its topics again and again, and a pipeline may have thousands. A
// [Watcher] only tells the worker which of those requests it can leave out. Records always pass through the protocol.
package topicwatch
