package transform

import (
	"strings"

	"github.com/penstockio/penstock/internal/format/javaregexp"
)

// What a chain takes for its configuration. TestMemorySizeIsNotTooLow has the worst cases that are known.
const (
	classSize      = 16 << 10  // for each transform and predicate
	expressionSize = 160 << 10 // with the largest regular expressions that one may have

	bytesPerPatternByte = 2 * javaregexp.BytesPerPatternByte // a topicWatch compiles it again
	bytesPerOtherByte   = 64
)

// MemorySize returns about the most bytes that the chain of a configuration takes without its caches. It does not make
// the chain, so it can tell whether there is room for that.
func MemorySize(cfg map[string]string) (bytes int) {
	for key, value := range cfg {
		if !strings.HasPrefix(key, "transforms.") && !strings.HasPrefix(key, "predicates.") {
			continue
		}

		bytes += bytesPerOtherByte * len(value)
		switch key[strings.LastIndexByte(key, '.')+1:] {
		case "type":
			bytes += classSize
		case "condition", "expression":
			bytes += expressionSize
		case "regex", "pattern":
			bytes += bytesPerPatternByte * len(value)
		}
	}
	return bytes
}
