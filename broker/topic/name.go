package topic

import (
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
)

// MaxNameLength is the length of the longest topic name, as in Kafka.
const MaxNameLength = 249

// CheckName returns an error that wraps kerr.InvalidTopicException if no topic can have the name.
func CheckName(name string) error {
	switch {
	case name == "":
		return fmt.Errorf("a topic name must not be empty: %w", kerr.InvalidTopicException)
	case name == "." || name == "..":
		return fmt.Errorf("a topic can't be named %q: %w", name, kerr.InvalidTopicException)
	case len(name) > MaxNameLength:
		return fmt.Errorf("the topic name has %d characters, the limit is %d: %w",
			len(name), MaxNameLength, kerr.InvalidTopicException)
	}

	for _, c := range name {
		if !isAllowedInName(c) {
			return fmt.Errorf("topic name %q holds %q; allowed are a-z, A-Z, 0-9, '.', '_' and '-': %w",
				name, c, kerr.InvalidTopicException)
		}
	}
	return nil
}

func isAllowedInName(c rune) bool {
	switch {
	case c >= 'a' && c <= 'z', c >= 'A' && c <= 'Z', c >= '0' && c <= '9':
		return true
	default:
		return c == '.' || c == '_' || c == '-'
	}
}

// collisionKey returns the same string for names that Kafka's metrics can't tell apart. Two such topics can't exist.
func collisionKey(name string) string { return strings.ReplaceAll(name, ".", "_") }
