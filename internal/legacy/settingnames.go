package legacy

import (
	"regexp"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/settingname"
)

// settingPrefix matches the setting to which a validation has attached a message.
var settingPrefix = regexp.MustCompile(`^([A-Za-z][\w.-]*): `)

// RenameSettings replaces the settings in a message by their names. It is for the connectors that don't get those
// names: their plugin lacks the capability NamesSettings, or their pipeline was stored by an earlier release.
func RenameSettings(message string, names settingname.Names, keys *connectapi.ConfigDef) string {
	if match := settingPrefix.FindStringSubmatch(message); match != nil {
		if _, isOfPlugin := keys.Key(match[1]); isOfPlugin || match[1] == "connector.class" {
			message = names.Label(match[1]) + message[len(match[0]):]
		}
	}

	return settingname.Mention.ReplaceAllStringFunc(message, func(found string) string {
		switch setting := settingname.Mention.FindStringSubmatch(found)[1]; {
		case names.Of(setting) == setting:
			return found
		case strings.HasSuffix(found, "="):
			return names.Assignment(setting)
		default:
			return names.Of(setting)
		}
	})
}
