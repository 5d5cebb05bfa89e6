package runtime

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// OverridePolicy says which settings of its Kafka clients a connector may override (KIP-458). The zero value allows
// all.
type OverridePolicy struct {
	name         string
	isRestricted bool
	allowed      []string // the settings that a restricted policy allows
}

// principalSettings are the ones that the policy Principal allows: they decide who a client is.
var principalSettings = []string{"security.protocol", "sasl.jaas.config", "sasl.mechanism"}

// NewOverridePolicy returns the policy that connector.client.config.override.policy names, by its alias or by Kafka
// Connect's class. The allowlist is for the policy Allowlist.
func NewOverridePolicy(class string, allowlist []string) (OverridePolicy, error) {
	simpleName := class[strings.LastIndexByte(class, '.')+1:]
	name := strings.TrimSuffix(simpleName, "ConnectorClientConfigOverridePolicy")

	switch name {
	case "All", "":
		return OverridePolicy{}, nil
	case "None":
		return OverridePolicy{name: name, isRestricted: true}, nil
	case "Principal":
		return OverridePolicy{name: name, isRestricted: true, allowed: principalSettings}, nil
	case "Allowlist":
		return OverridePolicy{name: name, isRestricted: true, allowed: slices.Clone(allowlist)}, nil
	}
	return OverridePolicy{}, fmt.Errorf("Invalid value %s for configuration connector.client.config.override.policy: "+
		"must be All, None, Principal or Allowlist", class)
}

// refused returns an error for each key of a connector's configuration that the policy refuses.
func (p OverridePolicy) refused(cfg map[string]string) map[string]error {
	if !p.isRestricted {
		return nil
	}

	refused := map[string]error{}
	for key := range cfg {
		for _, client := range []string{"producer", "consumer", "admin"} {
			setting, isOverride := strings.CutPrefix(key, client+".override.")
			if isOverride && !slices.Contains(p.allowed, setting) {
				refused[key] = fmt.Errorf("The '%s' policy does not allow '%s' to be overridden in the connector configuration.",
					p.name, setting)
			}
		}
	}
	return refused
}

// check returns all that refused does as one error. Tasks need it because their connector may have been created under
// another policy.
func (p OverridePolicy) check(cfg map[string]string) error {
	refused := p.refused(cfg)
	var errs []error
	for _, key := range slices.Sorted(maps.Keys(refused)) {
		errs = append(errs, fmt.Errorf("%s: %w", key, refused[key]))
	}
	return errors.Join(errs...)
}
