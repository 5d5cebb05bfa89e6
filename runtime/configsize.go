package runtime

import (
	"errors"
	"fmt"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/providers"
)

// Much of a validation takes time for each pair of a key and something else: a name in a list, or a line of a secret. These
// limits keep all such products small. Real configurations stay far below them.
const (
	maxKeys    = 3000
	maxSecrets = 10_000 // each line of a secret counts, since it is hidden by itself

	// Of all values together, which are searched for secrets. Kafka's default limit for a record is half of this.
	maxValueBytes = 2 << 20

	maxKeyBytes   = 2000   // also of the connector's name, which is hashed with each secret
	maxReferences = 10_000 // or whatever looks like one; the text between two is sealed by itself

	// Of a list whose names become parts of other keys.
	maxListNames = 200
	maxListBytes = 16 << 10

	// Of all regular expressions that the worker compiles for a connector with an owner.
	maxOwnedPatternBytes = 128 << 10
)

// ErrTooLarge is wrapped by the error for a configuration that is too large to be validated.
var ErrTooLarge = errors.New("the configuration is too large")

// nameLists are the keys of the lists whose names become parts of other keys.
var nameLists = []string{"transforms", "predicates", topicCreationPrefix + "groups"}

// checkSize returns an error if a configuration is beyond one of the limits. keys are those of its plugin, and may be nil.
func checkSize(cfg map[string]string, keys *connectapi.ConfigDef) error {
	if len(cfg) > maxKeys {
		return fmt.Errorf("%w: it has %d keys, and at most %d are allowed", ErrTooLarge, len(cfg), maxKeys)
	}
	if err := checkKeysAndReferences(cfg); err != nil {
		return err
	}
	for _, key := range nameLists {
		if len(cfg[key]) > maxListBytes || strings.Count(cfg[key], ",") >= maxListNames {
			return fmt.Errorf("%w: %s has more than %d names, or %d bytes", ErrTooLarge, key, maxListNames, maxListBytes)
		}
	}

	patternBytes := 0
	for key, value := range cfg {
		if isTopicCreationPattern(key) || strings.HasSuffix(key, ".regex") || strings.HasSuffix(key, ".pattern") {
			patternBytes += len(value)
		}
	}
	if cfg[OwnerKey] != "" && patternBytes > maxOwnedPatternBytes {
		return fmt.Errorf("%w: its regular expressions have %d bytes, and at most %d are allowed",
			ErrTooLarge, patternBytes, maxOwnedPatternBytes)
	}

	if secrets := providers.LiteralSecrets(cfg, keys).Count(); secrets > maxSecrets {
		return fmt.Errorf("%w: its secrets have %d lines, and at most %d are allowed", ErrTooLarge, secrets, maxSecrets)
	}
	return nil
}

func checkKeysAndReferences(cfg map[string]string) error {
	if len(cfg["name"]) > maxKeyBytes {
		return fmt.Errorf("%w: its name has %d bytes", ErrTooLarge, len(cfg["name"]))
	}

	references, valueBytes := 0, 0
	for key, value := range cfg {
		if len(key) > maxKeyBytes {
			return fmt.Errorf("%w: the setting that begins with %.20q has more than %d bytes", ErrTooLarge, key, maxKeyBytes)
		}
		references += strings.Count(value, "${")
		valueBytes += len(value)
	}
	if valueBytes > maxValueBytes {
		return fmt.Errorf("%w: its values have %d bytes, and at most %d are allowed", ErrTooLarge, valueBytes, maxValueBytes)
	}
	if references > maxReferences {
		return fmt.Errorf("%w: it has ${ more than %d times", ErrTooLarge, maxReferences)
	}
	return nil
}

// isTopicCreationPattern reports whether a key has the regular expressions of a topic creation group.
func isTopicCreationPattern(key string) bool {
	return strings.HasPrefix(key, topicCreationPrefix) && (strings.HasSuffix(key, ".include") || strings.HasSuffix(key, ".exclude"))
}
