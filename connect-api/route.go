package connectapi

import "maps"

// Route is what many records have in common: their topic and their schemas. A source makes one route for each
// table or topic and keeps it. A route must not be changed after its first use, because it is sent to the
// worker only once.
type Route struct {
	Topic     string
	Partition int32   // of the topic, so the zero value is partition 0; NoPartition: the record's key decides
	Key       *Schema // nil: keys are JSON
	Value     *Schema // nil: values are JSON

	// Raw makes a source's records go into the topic as they are, without transforms and converters. They are durable
	// before any later record of the task. Connectors use that for topics of their own, such as a schema history.
	Raw bool

	// TopicConfig contains the settings with which the topic of a raw route is created, if it does not exist. Besides
	// those of the topic, these can be "partitions" and "replication.factor".
	TopicConfig map[string]string

	// ReadFrom is only set for a sink: the topic that the record was consumed from, if a transform has
	// changed the topic.
	ReadFrom string

	// History is only set for a sink. It is an id that changes when the topic is created again or restored from a
	// backup, since offsets are then used a second time. See [Origin].
	History string
}

// NoPartition is the partition of routes whose records are distributed by their keys.
const NoPartition int32 = -1

// NewRoute returns a route whose records are distributed by their keys.
func NewRoute(topic string, key, value *Schema) *Route {
	return &Route{Topic: topic, Partition: NoPartition, Key: key, Value: value}
}

// Equal reports whether two routes are equal in all respects.
func (r *Route) Equal(o *Route) bool {
	if r == o {
		return true
	}
	return r.Topic == o.Topic &&
		r.Partition == o.Partition &&
		r.ReadFrom == o.ReadFrom &&
		r.History == o.History &&
		r.Key.Equal(o.Key) &&
		r.Value.Equal(o.Value) &&
		r.Raw == o.Raw &&
		maps.Equal(r.TopicConfig, o.TopicConfig)
}
