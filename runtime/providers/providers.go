package providers

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/settingname"
	"github.com/penstockio/penstock/internal/wait"
)

// provider reads values. Its errors hold none (I1).
type provider interface {
	get(path, key string) (string, error)

	// missingLimit returns the name of the parameter that would limit what it reads, or "" if it is limited.
	missingLimit() string
}

// KeyPrefix begins the worker's configuration keys for providers. The key itself lists their names.
const KeyPrefix = "config.providers"

const javaPackage = "org.apache.kafka.common.config.provider."

// providerClass is a kind of provider, by the name of Kafka's class.
type providerClass struct {
	parameters []string

	// new makes a provider. Its errors begin with the parameter that is wrong.
	new func(parameters map[string]string) (provider, error)
}

var providerClasses = map[string]providerClass{
	"FileConfigProvider":      {[]string{"allowed.paths"}, newFileProvider},
	"DirectoryConfigProvider": {[]string{"allowed.paths"}, newDirectoryProvider},
	"EnvVarConfigProvider":    {[]string{"allowlist.pattern"}, newEnvironmentProvider},
	"VaultConfigProvider":     {vaultParameters, newVaultProvider},
}

// Providers are the configuration providers of a worker. Nil resolves nothing.
type Providers struct{ byName map[string]provider }

// New returns the providers that a worker's configuration describes.
func New(cfg map[string]string) (*Providers, error) {
	p := &Providers{byName: map[string]provider{}}
	for name := range strings.SplitSeq(cfg[KeyPrefix], ",") {
		if name = strings.TrimSpace(name); name == "" {
			continue
		}
		if name == sealedProvider {
			return nil, fmt.Errorf("%s: the name %s is that of a built-in provider: choose another", KeyPrefix, name)
		}
		provider, err := newProvider(cfg, KeyPrefix+"."+name+".")
		if err != nil {
			return nil, err
		}
		p.byName[name] = provider
	}
	return p, nil
}

// newProvider returns the provider whose keys begin with a prefix.
func newProvider(cfg map[string]string, prefix string) (provider, error) {
	className := cfg[prefix+"class"]
	class, ok := providerClasses[strings.TrimPrefix(className, javaPackage)]
	if !ok {
		known := strings.Join(slices.Sorted(maps.Keys(providerClasses)), ", ")
		return nil, fmt.Errorf("%sclass is %q: the providers known here are %s (package %s)",
			prefix, className, known, strings.TrimSuffix(javaPackage, "."))
	}

	parameters := map[string]string{}
	for key, value := range cfg {
		if parameter, ok := strings.CutPrefix(key, prefix+"param."); ok {
			if !slices.Contains(class.parameters, parameter) {
				return nil, fmt.Errorf("%s: %s has no such parameter, only %s", key, className, strings.Join(class.parameters, ", "))
			}
			parameters[parameter] = value
		}
	}

	provider, err := class.new(parameters)
	if err != nil {
		return nil, fmt.Errorf("%sparam.%w", prefix, err)
	}
	return provider, nil
}

// renewalInterval is how often providers look whether their tokens are due.
const renewalInterval = 500 * time.Millisecond

// Run renews the tokens of providers until ctx ends.
func (p *Providers) Run(ctx context.Context, log *slog.Logger) {
	vaults := map[string]*vaultProvider{}
	for name, provider := range p.byName {
		if vault, isVault := provider.(*vaultProvider); isVault {
			vaults[name] = vault
			defer vault.client.CloseIdleConnections()
		}
	}

	isFailing := map[string]bool{}
	for len(vaults) > 0 && wait.Sleep(ctx, renewalInterval) {
		for name, vault := range vaults {
			err := vault.renew(ctx)
			if err != nil && !isFailing[name] && ctx.Err() == nil {
				log.Warn("renewing a token of Vault failed, trying again until it works", "provider", name, "error", err)
			}
			isFailing[name] = err != nil
		}
	}
}

// reference is Kafka's pattern for a reference. Its groups are the provider, the path, which is empty if there is only
// one colon, and the key.
var reference = regexp.MustCompile(`\$\{([^}]*?):(?:([^}]*?):)?([^}]*?)\}`)

// UnresolvedError is returned for a reference whose value was not found (I1).
type UnresolvedError struct {
	Key       string // of the configuration
	Reference string
	Err       error

	name string // of the key in a pipeline; may be empty
}

func (e *UnresolvedError) Error() string {
	name := cmp.Or(e.name, "configuration "+e.Key)
	return fmt.Sprintf("%.300s: the reference %s can't be resolved: %v", name, e.Reference, e.Err)
}

func (e *UnresolvedError) Unwrap() error { return e.Err }

// Reference is a reference to a configured provider.
type Reference struct {
	Provider, Path, Key string
}

// Secret returns the name by which rules and the audit log know what a reference reads: provider:path, or provider:key if
// it has no path.
func (r Reference) Secret() string { return r.Provider + ":" + cmp.Or(r.Path, r.Key) }

// References returns the references in a configuration that Resolve would read.
func (p *Providers) References(cfg map[string]string) (references []Reference) {
	_, _ = p.resolve(cfg, func(_ string, r Reference) (string, error) {
		references = append(references, r)
		return "", nil
	})
	return slices.DeleteFunc(references, func(r Reference) bool { return r.Provider == sealedProvider })
}

// Resolve replaces references in the worker's own configuration by their values. References that can't be resolved stay,
// and the error joins an *UnresolvedError for each.
func (p *Providers) Resolve(cfg map[string]string) (*Resolved, error) {
	return p.resolveWithinLimits(cfg, func(_ string, r Reference) (string, error) {
		if r.Provider == sealedProvider {
			return "", errors.New("only the secrets of connectors are sealed")
		}
		return p.byName[r.Provider].get(r.Path, r.Key)
	})
}

func (p *Providers) has(name string) bool { return p != nil && p.byName[name] != nil }

// These limit the references of one configuration. A short reference can stand for a large file.
const (
	maxReferences     = 1000
	maxReferencedSize = 4 << 20 // of all their values
)

var (
	errTooManyReferences = fmt.Errorf("a configuration may have %d references, whose values have %d MiB together: use fewer",
		maxReferences, maxReferencedSize>>20)

	// errLeftOut leaves a reference as it is, without another error.
	errLeftOut = errors.New("an earlier reference has exceeded the limits")
)

// resolveWithinLimits is like resolve, but asks for a repeated reference once, and ends at the first one that exceeds the limits.
func (p *Providers) resolveWithinLimits(
	cfg map[string]string, get func(key string, r Reference) (string, error),
) (*Resolved, error) {
	type result struct {
		value string
		err   error
	}
	results := map[Reference]result{}
	count, size := 0, 0
	isExceeded := func() bool { return count > maxReferences || size > maxReferencedSize }

	return p.resolve(cfg, func(key string, r Reference) (string, error) {
		if isExceeded() {
			return "", errLeftOut
		}

		found, isKnown := results[r]
		if !isKnown || r.Provider == sealedProvider { // a sealed secret can only be opened for its own key
			found.value, found.err = get(key, r)
			results[r] = found
		}

		count, size = count+1, size+len(found.value)
		if isExceeded() {
			return "", errTooManyReferences
		}
		return found.value, found.err
	})
}

// resolve replaces references by what get returns for them.
func (p *Providers) resolve(cfg map[string]string, get func(key string, r Reference) (string, error)) (*Resolved, error) {
	resolved := &Resolved{raw: cfg, Values: maps.Clone(cfg)}

	var unresolved []error
	for _, key := range slices.Sorted(maps.Keys(cfg)) {
		isOfProvider := strings.HasPrefix(key, KeyPrefix+".")
		isQuotedInMessages := key == settingname.Key
		if isOfProvider || isQuotedInMessages || !strings.Contains(cfg[key], "${") {
			continue
		}

		resolved.Values[key] = reference.ReplaceAllStringFunc(cfg[key], func(text string) string {
			groups := reference.FindStringSubmatch(text)
			r, shown := Reference{groups[1], groups[2], groups[3]}, text
			if r.Provider == sealedProvider {
				shown = connectapi.Hidden
			} else if !p.has(r.Provider) {
				if names := settingname.In(cfg); needsProvider(names, key, cfg[key], r) {
					unresolved = append(unresolved, &UnresolvedError{Key: key, Reference: text, Err: p.adviseOn(r), name: names.Phrase(key)})
				}
				return text
			}

			value, err := get(key, r)
			if errors.Is(err, errLeftOut) {
				return text
			}
			if err != nil {
				unresolved = append(unresolved, &UnresolvedError{
					Key:       key,
					Reference: shown,
					Err:       err,
					name:      settingname.In(cfg).Phrase(key),
				})
				return text
			}
			resolved.noteValue(key, shown, value)
			return value
		})
	}
	return resolved, errors.Join(unresolved...)
}
