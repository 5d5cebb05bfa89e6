package runtime

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/runtime/providers"
)

// OverridePolicy says which settings of its Kafka clients a connector may override (KIP-458). The zero value allows
// all.
type OverridePolicy struct {
	name         string
	isRestricted bool
	allowed      []string // the settings that a restricted policy allows

	// These limit what the settings may name, under every policy.
	AllowedPaths []string // files and folders with certificates and keys
	AllowedURLs  []string // token endpoints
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

// refusedOverrides returns an error for each key of a connector's configuration that the policy refuses, or that could make
// the worker read or load what it should not.
func (e *environment) refusedOverrides(cfg map[string]string) map[string]error {
	refused := map[string]error{}
	for key, value := range cfg {
		if err := e.checkClientSetting(key, strings.TrimSpace(value)); err != nil {
			refused[key] = err
		}
	}
	maps.Copy(refused, e.cfg.Overrides.refused(cfg))
	return refused
}

var (
	// clientSetting matches a setting of a Kafka client or of a converter's registry client. Its group is the setting.
	clientSetting = regexp.MustCompile(`^(?:(?:producer|consumer|admin)\.override|(?:key|value|header)\.converter(?:\.schema\.registry)?)\.(.*)$`)

	storeLocation = regexp.MustCompile(`^ssl\..*\.location$`)
	oauthURL      = regexp.MustCompile(`^sasl\.oauthbearer\..*\.url$`)
)

func (e *environment) checkClientSetting(key, value string) error {
	const allowed = "connector.client.config.override.allowed"
	policy, setting := e.cfg.Overrides, ""
	if groups := clientSetting.FindStringSubmatch(key); groups != nil {
		setting = groups[1]
	}

	switch {
	case strings.HasPrefix(cmp.Or(setting, key), providers.KeyPrefix):
		return errors.New("only the worker's configuration defines providers: move this setting there")
	case value == "":
		return nil
	case setting == kafka.JAASKey:
		return kafka.CheckLoginModule(value)
	case oauthURL.MatchString(setting) && !slices.Contains(policy.AllowedURLs, value):
		return fmt.Errorf("a connector may only name the URLs in the worker's %s.urls", allowed)
	case !storeLocation.MatchString(setting):
		return nil
	case providers.IsInside(value, e.cfg.Secrets.PrivatePaths):
		return fmt.Errorf("%s belongs to the server's own data, which connectors can't read", value)
	}

	isLimited := len(policy.AllowedPaths) > 0 || !e.cfg.Secrets.Access.IsOpen()
	if isLimited && !providers.IsInside(value, policy.AllowedPaths) {
		return fmt.Errorf("%s does not exist, or is outside the worker's %s.paths", value, allowed)
	}
	return nil
}

// checkOverrides returns all that refusedOverrides does as one error. Tasks need it because their connector may have been
// created under another policy.
func (e *environment) checkOverrides(cfg map[string]string) error {
	refused := e.refusedOverrides(cfg)
	var errs []error
	for _, key := range slices.Sorted(maps.Keys(refused)) {
		errs = append(errs, fmt.Errorf("%s: %w", key, refused[key]))
	}
	return errors.Join(errs...)
}
