// Package mqttfilter has the rules for the topic names and topic filters of MQTT (section 4.7 of the specification).
//
// A name consists of levels with slashes between them, which may be empty. In a filter, the level + stands for any one level, and
// a last level # for any number of them, also none. A filter that begins with a wildcard matches no name that begins with $.
package mqttfilter

import "strings"

// IsName reports whether a text can be the topic of a message.
func IsName(text string) bool {
	return text != "" && !HasWildcard(text) && strings.IndexByte(text, 0) < 0
}

// HasWildcard reports whether a filter can match more than one name.
func HasWildcard(filter string) bool {
	return strings.IndexByte(filter, '+') >= 0 || strings.IndexByte(filter, '#') >= 0
}

// IsFilter reports whether a text is a filter.
func IsFilter(text string) bool {
	for rest, hasMore := text, true; hasMore; {
		var level string
		level, rest, hasMore = strings.Cut(rest, "/")
		if len(level) > 1 && HasWildcard(level) || level == "#" && hasMore {
			return false
		}
	}
	return text != "" && strings.IndexByte(text, 0) < 0
}

// Covers reports whether a filter matches a name, or all the names that another filter matches.
func Covers(filter, other string) bool {
	if hidesFrom(filter, other) {
		return false
	}
	if other == "#" {
		other = "+/#" // a name has at least one level
	}

	for {
		own, ownRest, hasMore := strings.Cut(filter, "/")
		level, rest, otherHasMore := strings.Cut(other, "/")
		switch {
		case own == "#":
			return true
		case level == "#", own != "+" && own != level:
			return false
		case !hasMore || !otherHasMore:
			return hasMore == otherHasMore || ownRest == "#"
		}
		filter, other = ownRest, rest
	}
}

// Overlap reports whether there is a name that two filters both match.
func Overlap(a, b string) bool {
	if hidesFrom(a, b) || hidesFrom(b, a) {
		return false
	}

	for {
		levelA, restA, aHasMore := strings.Cut(a, "/")
		levelB, restB, bHasMore := strings.Cut(b, "/")
		switch {
		case levelA == "#" || levelB == "#":
			return true
		case levelA != levelB && levelA != "+" && levelB != "+":
			return false
		case !aHasMore || !bHasMore:
			return aHasMore == bHasMore || restA == "#" || restB == "#"
		}
		a, b = restA, restB
	}
}

// hidesFrom reports whether the rule about $ keeps a filter from matching anything that another one matches.
func hidesFrom(filter, other string) bool {
	return other != "" && other[0] == '$' && filter != "" && (filter[0] == '+' || filter[0] == '#')
}
