package pgoutput

import (
	"fmt"
	"strconv"
	"strings"
)

// LSN is a position in the write-ahead log. Zero is no position.
type LSN uint64

// ParseLSN reads a position as PostgreSQL writes it, such as 16/B374D848. It returns zero for any other text.
func ParseLSN(text string) LSN {
	first, second, _ := strings.Cut(text, "/")
	high, highErr := strconv.ParseUint(first, 16, 32)
	low, lowErr := strconv.ParseUint(second, 16, 32)
	if highErr != nil || lowErr != nil {
		return 0
	}
	return LSN(high<<32 | low)
}

// String returns the position as PostgreSQL writes it.
func (l LSN) String() string {
	return fmt.Sprintf("%X/%X", uint32(l>>32), uint32(l))
}
