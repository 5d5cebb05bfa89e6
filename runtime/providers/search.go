package providers

import (
	"hash/maphash"
	"regexp"
	"slices"
	"strings"
	"sync"
)

// secretNameEnds are the ends of the names before which the patterns of this package look for = or a colon.
var secretNameEnds = []string{"password", "passwd", "pwd", "secret", "token", "sig", "signature", "key", "authorization"}

// mayEmbedSecret reports whether one of the patterns for secrets within a value could match. It is much faster than they are.
func mayEmbedSecret(value string) bool {
	value = strings.ToLower(value)
	if strings.Contains(value, "@") && (strings.Contains(value, "://") || strings.Contains(value, "jdbc:oracle:")) {
		return true
	}

	for {
		end := strings.IndexAny(value, "=:")
		if end < 0 {
			return false
		}
		name := strings.TrimRight(value[:end], "\" \t\n\f\r")
		if slices.ContainsFunc(secretNameEnds, func(word string) bool { return strings.HasSuffix(name, word) }) {
			return true
		}
		value = value[end+1:]
	}
}

// A value is searched about ten times while its connector is created. So the results for long values are kept.
const (
	minRememberedBytes   = 1 << 10
	maxRememberedResults = 4096
	maxRememberedBounds  = 8 << 20 // of all results: 32 MiB, which is enough for a connector that has nothing but secrets
)

// search identifies a search without holding its value, which may have a secret.
type search struct {
	pattern *regexp.Regexp
	size    int
	hash    uint64
}

var searches = struct {
	sync.Mutex
	seed    maphash.Seed
	results map[search][]int32
	bounds  int // in all results
}{seed: maphash.MakeSeed(), results: map[search][]int32{}}

// findSubmatches is [regexp.Regexp.FindAllStringSubmatch], but searches a long value only once.
func findSubmatches(pattern *regexp.Regexp, value string) (matches [][]string) {
	if len(value) < minRememberedBytes {
		return pattern.FindAllStringSubmatch(value, -1)
	}

	for bounds := range slices.Chunk(findBounds(pattern, value), 2*(1+pattern.NumSubexp())) {
		groups := make([]string, 0, len(bounds)/2)
		for group := range slices.Chunk(bounds, 2) {
			groups = append(groups, value[max(group[0], 0):max(group[1], 0)]) // both are -1 for a group that has not matched
		}
		matches = append(matches, groups)
	}
	return matches
}

// findBounds returns the start and the end of each group of each match.
func findBounds(pattern *regexp.Regexp, value string) []int32 {
	key := search{pattern, len(value), maphash.String(searches.seed, value)}
	searches.Lock()
	bounds, isKnown := searches.results[key]
	searches.Unlock()
	if isKnown {
		return bounds
	}

	for _, match := range pattern.FindAllStringSubmatchIndex(value, -1) {
		for _, bound := range match {
			bounds = append(bounds, int32(bound))
		}
	}
	if len(bounds) > maxRememberedBounds {
		return bounds
	}

	searches.Lock()
	defer searches.Unlock()
	if len(searches.results) >= maxRememberedResults || searches.bounds+len(bounds) > maxRememberedBounds {
		clear(searches.results)
		searches.bounds = 0
	}
	searches.results[key] = bounds
	searches.bounds += len(bounds)
	return bounds
}
