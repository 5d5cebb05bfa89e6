package topicwatch

// Watcher is implemented by the bundled broker. It is safe for concurrent use.
type Watcher interface {
	// Version returns a number that grows when a topic is created, altered or deleted.
	Version() uint64

	// Offsets returns where a topic starts and ends. It returns false unless the topic exists with one partition.
	Offsets(topic string) (start, end int64, exists bool)

	// AfterChange calls f once, when a topic with one partition gets records or is deleted. f must not block. If the topic
	// does not end at the given offset now, AfterChange returns nil, and f is not called.
	AfterChange(topic string, end int64, f func()) (cancel func())

	// EndFetch makes the broker respond at once to the present Fetch of a client in this process.
	EndFetch(clientID string)
}
