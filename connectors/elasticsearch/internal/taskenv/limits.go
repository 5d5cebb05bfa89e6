package taskenv

// MaxIndices bounds each map in which a task remembers something of indices. What it has forgotten is looked up again.
const MaxIndices = 20_000

// MakeRoom removes an arbitrary entry from a map that has reached its limit.
func MakeRoom[K comparable, V any](m map[K]V, limit int) {
	for key := range m {
		if len(m) < limit {
			return
		}
		delete(m, key)
	}
}
