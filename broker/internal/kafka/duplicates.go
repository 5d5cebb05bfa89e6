package kafka

// A request can name the same thing thousands of times. Where a response is larger than its request, each thing is
// answered only once.

// distinct removes repeated items from a list, in place. The order stays.
func distinct[T comparable](list []T) []T {
	return distinctBy(list, func(item *T) T { return *item })
}

// distinctBy removes the items from a list that have the same key as an earlier item, in place. The order stays.
func distinctBy[T any, K comparable](list []T, key func(*T) K) []T {
	if len(list) < 2 {
		return list
	}

	seen := make(map[K]struct{}, len(list))
	kept := list[:0]
	for i := range list {
		k := key(&list[i])
		if _, isRepeated := seen[k]; isRepeated {
			continue
		}
		seen[k] = struct{}{}
		kept = append(kept, list[i])
	}
	return kept
}

// setOf returns the items of a list as a set, nil if there are none.
func setOf[T comparable](list []T) map[T]bool {
	if len(list) == 0 {
		return nil
	}

	set := make(map[T]bool, len(list))
	for _, item := range list {
		set[item] = true
	}
	return set
}
