package herder

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/errs"
	"github.com/penstockio/penstock/runtime"
	"github.com/penstockio/penstock/runtime/plugins"
	"github.com/penstockio/penstock/runtime/providers"
)

// A configuration is stored with its owner and with its secrets sealed. Users see it without the one, and with masks in place of
// the others. This file has the way from their form to the stored one, and catalog.go the way back.

// keyring returns what seals new secrets, or nil if they are stored as they are. A server makes its key without being
// asked, so it does not use the key while that would break the connectors on another worker of a group without users.
func (c *configurator) keyring() *providers.Keyring {
	if keyring := c.secrets.Keyring; keyring != nil && (c.mustSeal() || c.membership.allHaveKey(keyring)) {
		return keyring
	}
	return nil
}

// mustSeal reports whether the operator has asked for sealed secrets, by naming a key or by creating a user.
func (c *configurator) mustSeal() bool { return c.alwaysSeals || !c.secrets.Access.IsOpen() }

// configToStore returns the form in which a configuration that a user has sent is stored, if the user may configure that. It
// resolves nothing, and starts no plugin for it. stored is nil for a new connector.
func (c *configurator) configToStore(ctx context.Context, given, stored map[string]string) (map[string]string, error) {
	name, caller := given["name"], c.catalog.limitedCaller(ctx)
	owner, removesOwner := given[runtime.OwnerKey]
	if removesOwner && (owner != "" || caller != nil) {
		return nil, errs.Errorf(errs.Invalid, "configuration %s: only a worker sets this setting: remove it", runtime.OwnerKey)
	}
	class, err := c.runtime.ClassOf(ctx, given)
	if err != nil {
		return nil, validationError(err)
	}

	if caller != nil && !caller.IsAllowed(access.AlterConfigs, access.Connector, name) {
		stored = nil // whoever may only create a connector learns nothing of one that has its name
	}
	config, hasKeptSecrets, err := providers.Unmask(given, stored, c.runtime.KeysOf(stored))
	if err != nil {
		return nil, errs.Errorf(errs.Invalid, "%v", err)
	}
	config = c.keyring().Seal(name, config, class.Config)
	runtime.Stamp(config, stored, class)
	delete(config, runtime.OwnerKey)
	if owner, hasOwner := stored[runtime.OwnerKey]; hasOwner && !removesOwner {
		config[runtime.OwnerKey] = owner
	}
	if caller == nil {
		return config, nil
	}

	changed := changedKeys(c.keyring().Seal(name, stored, class.Config), config)
	err = errors.Join(
		c.checkRights(caller, class, config), checkBrokers(caller, changed, config), checkChanges(changed, hasKeptSecrets))
	if err != nil {
		return nil, err
	}
	wasOwner := runtime.OwnerOf(stored).User == caller.User
	keepsOwner := !wasOwner && !runtime.HasLostOwner(c.secrets.Access, stored) // the roles of the owner's token may be new
	if len(changed) == 0 && keepsOwner {
		return config, nil
	}

	config[runtime.OwnerKey] = runtime.FormatOwner(caller.AsOwner())
	if stored != nil && !wasOwner {
		if err := c.runtime.CheckKeepsTopics(config, c.catalog.ActiveTopics(name)); err != nil {
			return nil, errs.Errorf(errs.Forbidden, "Whoever changes a connector becomes its owner, and then %v", err)
		}
	}
	return config, c.checkUserLimits(caller.User, config)
}

// checkRights returns an error unless a user may use the plugin and the secrets of a configuration.
func (c *configurator) checkRights(caller *access.Session, class *plugins.ConnectorClass, config map[string]string) error {
	if err := caller.Require(access.Describe, access.Plugin, class.Name); err != nil {
		return err
	}
	return c.checkReferences(caller, config)
}

// checkReferences returns an error unless a user may read the secrets to which a configuration refers.
func (c *configurator) checkReferences(caller *access.Session, config map[string]string) error {
	for _, reference := range c.secrets.Providers.References(config) {
		// A rule for the prefix /shop/ must not give /shop/../bank.
		if p := reference.Path; p != "" && (path.Clean(p) != p || slices.Contains(strings.Split(p, "/"), "..")) {
			return errs.Errorf(errs.Invalid, "the path of the secret %.300s must be written without . and .., "+
				"and without a slash too many", reference.Secret())
		}
		if err := caller.Require(access.Read, access.Secret, reference.Secret()); err != nil {
			return err
		}
	}
	return nil
}

var brokersKey = regexp.MustCompile(`^(?:producer|consumer|admin)\.override\.bootstrap\.servers$`)

// checkBrokers returns an error if a user names other brokers without the right to do so. The worker's own clients would
// talk to them, and those trust a broker: its answers can take any amount of memory.
func checkBrokers(caller *access.Session, changed []string, config map[string]string) error {
	for _, key := range changed {
		if _, isSet := config[key]; !isSet || !brokersKey.MatchString(key) {
			continue
		}
		if err := caller.Require(access.Alter, access.Cluster, access.ClusterName); err != nil {
			return fmt.Errorf("configuration %s: only a user who may alter the cluster names other brokers; "+
				"remove the setting, or ask such a user to set it: %w", key, err)
		}
	}
	return nil
}

func changedKeys(before, after map[string]string) (changed []string) {
	both := map[string]string{}
	maps.Copy(both, before)
	maps.Copy(both, after)

	for _, key := range slices.Sorted(maps.Keys(both)) {
		old, wasSet := before[key]
		if now, isSet := after[key]; old != now || wasSet != isSet {
			changed = append(changed, key)
		}
	}
	return changed
}

// harmlessKey matches the keys that can't decide where a secret is sent. A list of those that can would never be complete,
// since each plugin has its own.
var harmlessKey = regexp.MustCompile(`^(?:tasks\.(?:max|weight)|topics(?:\.regex)?|snapshot\.mode|errors\..*|` +
	`replica\.(?:loads|originals|whole\.rows)|penstock\.setting\.names|` +
	`(?:transforms|predicates)(?:\..*)?|(?:database|table|column)\.(?:in|ex)clude\.list|.*\.(?:ms|size))$`)

// checkChanges returns an error for changes that only a super user may make.
func checkChanges(changed []string, hasKeptSecrets bool) error {
	for _, key := range changed {
		if runtime.IsWorkersReloadKey(key) {
			return fmt.Errorf("%w: configuration %s: only a reload sets this setting", access.ErrDenied, key)
		}
		if hasKeptSecrets && !harmlessKey.MatchString(key) {
			return fmt.Errorf("%w: a change of %s could send the connector's stored secrets elsewhere: send all of them "+
				"again with this change, or ask a super user to make it", access.ErrDenied, providers.HideSalts(key))
		}
	}
	return nil
}

// checkSealed is called before a configuration is stored. A worker that can't seal its secrets refuses it if other workers
// do seal theirs. Otherwise it warns, once.
func (c *configurator) checkSealed(config map[string]string) error {
	return c.checkSealedWith(config, c.runtime.KeysOf(config))
}

// checkSealedWith is checkSealed for settings with some keys.
func (c *configurator) checkSealedWith(config map[string]string, keys *connectapi.ConfigDef) error {
	if c.keyring() != nil || !providers.HasLiteralSecrets(config, keys) {
		return nil
	}
	if c.refusesClearSecrets {
		return errs.Errorf(errs.Invalid, "connector %s has a password, the path of a webhook or the secret of a hash, which must not go "+
			"into the object store in clear. Set PENSTOCK_SECRETS_KEY or secrets.key.file to a key from openssl rand -base64 32, "+
			"and keep that key. A password or a path that is a reference, such as ${env:DB_PASSWORD}, needs no key", config["name"])
	}
	if c.secrets.Keyring != nil {
		c.unsealedWarning.Do(func() {
			c.log.Warn("secrets of connectors are stored in the config topic as they are, since another worker lacks the key of " +
				"this server: set secrets.key.file there to a copy of keys/secrets.key")
		})
		return nil
	}

	for _, name := range c.configs.Names() {
		if connector, _ := c.configs.Get(name); providers.HasSealed(connector.Config) {
			return errs.Errorf(errs.Failed, "nothing was changed: this group seals its secrets, and its leader %s has no key: "+
				"set secrets.key.file there to a copy of the other workers' file", c.workerID)
		}
	}
	c.unsealedWarning.Do(func() {
		c.log.Warn("secrets of connectors are stored in the config topic as they are, as in Kafka Connect: " +
			"set secrets.key.file to seal them, or use references")
	})
	return nil
}
