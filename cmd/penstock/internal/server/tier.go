package server

import "github.com/penstockio/penstock/broker"

// WithTierSettings calls use with the settings of tiered storage, and with another URL unless that is empty. It removes
// secrets from the error.
func (s *Settings) WithTierSettings(url string, use func(map[string]string) error) error {
	resolved, err := s.resolveReferences()
	if err != nil {
		return err
	}

	settings := map[string]string{}
	for key, value := range s.withPrefix("broker.tier.") {
		settings["tier."+key] = value
	}
	if url != "" {
		settings[broker.TierURL] = url
	}
	return resolved.HideInError(use(settings))
}

// remindOfKey says that tiered storage alone does not bring secrets back.
func (n *node) remindOfKey() {
	if n.settings.values["broker."+broker.TierURL] == "" {
		return
	}
	file := n.settings.Get("secrets.key.file", broker.KeyFile(n.settings.Get("data-dir", DefaultDataDir)))
	n.log.Warn("the key for sealed secrets is never uploaded to tiered storage: keep a copy of it, "+
		"for penstock restore --key-file", "file", file)
}
