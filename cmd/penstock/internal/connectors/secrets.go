package connectors

import (
	"context"
	"errors"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/penstockio/penstock/cmd/penstock/internal/client"
	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime/providers"
)

// minSecretLength is the length from which a secret is looked for in messages. Shorter ones are part of too many words.
const minSecretLength = 3

// providerReference matches a value that only says where the worker finds a secret, such as ${file:/etc/db:password}.
var providerReference = regexp.MustCompile(`^\$\{\w+:[^}]*\}$`)

// Secrets holds what must not be printed of a connector's configurations (I1).
type Secrets struct {
	keys  map[string]bool
	texts []string // the longest first, since one may contain another
}

// Checker validates configurations, and finds the secrets in them so that they are not printed.
type Checker struct {
	*client.Session

	passwordKeys map[string][]string // by connector class, as far as the worker was asked
}

// NewChecker returns a checker that asks the worker of a session.
func NewChecker(s *client.Session) *Checker {
	return &Checker{Session: s, passwordKeys: map[string][]string{}}
}

// FindSecrets returns the secrets in some versions of a connector. A key that is secret in one of them is secret in all.
func (ch *Checker) FindSecrets(ctx context.Context, versions ...Definition) Secrets {
	found := Secrets{keys: map[string]bool{}}
	for _, d := range versions {
		passwordKeys, isKnown := ch.passwordKeysOf(ctx, d.Config[classKey])
		hiddenByName := new(connectapi.ConfigDef).Redact(d.Config)

		if pipelinefile.IsClassOf(d.Config) {
			for key, masked := range maskedByNames(d.Config) {
				found.keys[key] = found.keys[key] || masked != d.Config[key]
			}
		}

		for key, value := range d.Config {
			texts := append(providers.EmbeddedSecrets(value), d.fromEnvironment[key]...)
			if slices.Contains(passwordKeys, key) || hiddenByName[key] != value {
				texts = append(texts, value)
			}
			found.texts = append(found.texts, texts...)

			mayBeSecret := !isKnown && key != nameKey && key != classKey
			if len(texts) > 0 || mayBeSecret {
				found.keys[key] = true
			}
		}
	}

	slices.SortFunc(found.texts, func(a, b string) int { return len(b) - len(a) })
	return found
}

// maskedByNames returns a configuration as a worker would show it if it knew no plugin.
func maskedByNames(config api.Config) map[string]string {
	if pipelinefile.IsClassOf(config) {
		return pipelinefile.MaskedSettings(config, func(file api.Pipeline) api.Pipeline { return pipelinefile.Masked(file, nil) })
	}
	return providers.Mask(config, nil)
}

// passwordKeysOf returns the keys of type PASSWORD that a class has. isKnown is false if the worker does not tell.
func (ch *Checker) passwordKeysOf(ctx context.Context, class string) (names []string, isKnown bool) {
	if names, isKnown = ch.passwordKeys[class]; isKnown || class == "" {
		return names, isKnown
	}

	keys, err := ch.Worker.PluginConfig(ctx, class)
	if err != nil {
		return nil, false
	}
	for _, key := range keys {
		if key.Type == "PASSWORD" {
			names = append(names, key.Name)
		}
	}
	ch.passwordKeys[class] = names
	return names, true
}

func (s Secrets) hideInConfig(config api.Config) api.Config {
	hidden := maps.Clone(config)
	for key, value := range config {
		isMasked := strings.Contains(value, connectapi.Hidden) // by the worker, which leaves references in it
		if s.keys[key] && value != "" && !isMasked && !providerReference.MatchString(value) {
			hidden[key] = connectapi.Hidden
		}
	}
	return hidden
}

// HideInText replaces the secrets in a text, except for very short ones and references to providers.
func (s Secrets) HideInText(text string) string {
	var pairs []string
	for _, secret := range s.texts {
		if len(secret) >= minSecretLength && !providerReference.MatchString(secret) {
			pairs = append(pairs, secret, connectapi.Hidden)
		}
	}
	return strings.NewReplacer(pairs...).Replace(text)
}

// hideInError is for errors of a worker, which may repeat values.
func (s Secrets) hideInError(err error) error {
	if err == nil {
		return nil
	}
	return &exit.Error{Code: exit.CodeOf(err), Cause: errors.New(s.HideInText(err.Error()))}
}
