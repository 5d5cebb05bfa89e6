package registry

import (
	"slices"
	"strings"

	"github.com/penstockio/penstock/runtime/schemas"
)

// Mode controls whether a subject is writable, read-only, or open for imports.
type Mode string

// The modes.
const (
	ReadWrite        Mode = "READWRITE"
	ReadOnly         Mode = "READONLY"
	ReadOnlyOverride Mode = "READONLY_OVERRIDE" // as a global mode it wins over those of subjects
	Import           Mode = "IMPORT"            // schemas are registered with given ids, and are not checked
)

var modes = []Mode{ReadWrite, ReadOnly, ReadOnlyOverride, Import}

func parseMode(text string) (Mode, error) {
	mode := Mode(strings.ToUpper(text))
	if !slices.Contains(modes, mode) {
		return "", schemas.Errorf(schemas.InvalidMode,
			"Invalid mode. Valid values are READWRITE, READONLY, READONLY_OVERRIDE, and IMPORT")
	}
	return mode, nil
}
