package wire

import (
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// LastingLines returns the lines of an activity that store or delete a lasting warning. A report that changes them must
// not be delayed or skipped: the task may end, or report something else, at any moment.
func LastingLines(activity string) string {
	warnings, isWarning := strings.CutPrefix(activity, connectapi.WarningPrefix)
	if !isWarning {
		return ""
	}

	var lasting strings.Builder
	for line := range strings.Lines(warnings) {
		if strings.HasPrefix(line, connectapi.LastingPrefix) || strings.HasPrefix(line, connectapi.MendedPrefix) {
			lasting.WriteString(line)
		}
	}
	return lasting.String()
}
