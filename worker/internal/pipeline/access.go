package pipeline

import (
	"fmt"

	"github.com/penstockio/penstock/rest/api"
)

// addAccess adds the settings for the keys ssh and auth of a source or a target. A plugin that lacks them would ignore them, and
// connect directly or without a token, so it is refused.
func addAccess(fixed map[string]string, path string, e endpoint, ssh api.SSHTunnel, auth string) error {
	if auth == "password" {
		auth = ""
	}

	for _, s := range []struct{ key, setting, value string }{
		{"ssh", "ssh.host", ssh.Host},
		{"ssh", "ssh.user", ssh.User},
		{"ssh", "ssh.key.file", ssh.KeyFile},
		{"ssh", "ssh.known.hosts", ssh.KnownHosts},
		{"auth", "auth", auth},
	} {
		if s.value == "" {
			continue
		}
		if _, exists := e.class.Config.Key(s.setting); !exists {
			return fmt.Errorf("%s.%s is not supported for %s://, since the plugin %s has no setting %s. Remove it, or upgrade "+
				"the plugin if it is an old one", path, s.key, e.url.Scheme, e.class.Name, s.setting)
		}
		fixed[s.setting] = s.value
	}
	return nil
}
