package group

import "github.com/penstockio/penstock/broker/topic"

// partitionMap has a value for each of some partitions.
type partitionMap[V any] map[topic.ID]map[int32]V

func (m partitionMap[V]) get(t topic.ID, partition int32) (value V, exists bool) {
	value, exists = m[t][partition]
	return value, exists
}

func (m partitionMap[V]) set(t topic.ID, partition int32, value V) {
	partitions := m[t]
	if partitions == nil {
		partitions = map[int32]V{}
		m[t] = partitions
	}
	partitions[partition] = value
}

func (m partitionMap[V]) remove(t topic.ID, partition int32) {
	partitions := m[t]
	delete(partitions, partition)
	if len(partitions) == 0 {
		delete(m, t)
	}
}

// count returns the number of partitions.
func (m partitionMap[V]) count() (n int) {
	for _, partitions := range m {
		n += len(partitions)
	}
	return n
}
