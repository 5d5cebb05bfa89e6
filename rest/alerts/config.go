package alerts

import (
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// The keys of a node's configuration.
const (
	WebhookKey  = "alerts.webhook"
	disabledKey = "alerts.disabled.rules"
	speedKey    = "alerts.speed"
	requestsKey = "alerts.announce.requests"
)

const maxSpeed = 100

// Keys returns the configuration keys of alerts.
func Keys() []connectapi.ConfigKey {
	return []connectapi.ConfigKey{
		{
			Name:    WebhookKey,
			Type:    connectapi.PasswordConfig,
			Default: new(""),
			Doc:     "URL to which this node posts its alerts when they begin and end.",
		},
		{
			Name:    requestsKey,
			Type:    connectapi.BooleanConfig,
			Default: new("false"),
			Doc:     "Also post each new request for an approval to the webhook.",
		},
		{
			Name:    disabledKey,
			Type:    connectapi.ListConfig,
			Default: new(""),
			Doc:     "Names of rules that this node does not evaluate.",
		},
		{
			Name:    speedKey,
			Type:    connectapi.IntConfig,
			Default: new("1"),
			Doc:     "Divides all times of the rules and of the webhook, to try alerts out; at most 100.",
		},
	}
}

// Config describes a monitor.
type Config struct {
	Webhook  string   // URL; "": none
	Disabled []string // names of rules
	Speed    Speed    // 0 counts as 1

	AnnouncesRequests bool
}

// ParseConfig reads the keys of alerts from a node's configuration.
func ParseConfig(values map[string]string) (Config, error) {
	cfg := Config{Webhook: strings.TrimSpace(values[WebhookKey])}
	if cfg.Webhook != "" {
		parsed, err := url.Parse(cfg.Webhook)
		if err != nil || parsed.Host == "" || !slices.Contains([]string{"http", "https"}, parsed.Scheme) {
			return cfg, fmt.Errorf("%s must be a URL that begins with http:// or https://", WebhookKey)
		}
	}

	for _, name := range strings.Fields(strings.ReplaceAll(values[disabledKey], ",", " ")) {
		if !slices.ContainsFunc(rules, func(r *rule) bool { return r.name == name }) {
			return cfg, fmt.Errorf("%s: there is no rule %s; docs/reference/alerts.md lists them", disabledKey, name)
		}
		cfg.Disabled = append(cfg.Disabled, name)
	}

	if text := strings.TrimSpace(values[requestsKey]); text != "" {
		var err error
		if cfg.AnnouncesRequests, err = strconv.ParseBool(text); err != nil {
			return cfg, fmt.Errorf("%s=%s must be true or false", requestsKey, text)
		}
	}

	if text := strings.TrimSpace(values[speedKey]); text != "" {
		speed, err := strconv.Atoi(text)
		if err != nil || speed < 1 || speed > maxSpeed {
			return cfg, fmt.Errorf("%s=%s must be a whole number from 1 to %d", speedKey, text, maxSpeed)
		}
		cfg.Speed = Speed(speed)
	}
	return cfg, nil
}
