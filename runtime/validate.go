package runtime

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/httpclient"
	"github.com/penstockio/penstock/internal/grants"
	"github.com/penstockio/penstock/internal/plugin/host"
	"github.com/penstockio/penstock/internal/settingname"
	"github.com/penstockio/penstock/runtime/convert"
	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/runtime/plugins"
	"github.com/penstockio/penstock/runtime/policy"
	"github.com/penstockio/penstock/runtime/providers"
	"github.com/penstockio/penstock/runtime/transform"
)

// ErrNoClass is returned for a configuration without connector.class.
var ErrNoClass = errors.New("connector.class: the configuration does not say which connector it is for")

// Validation is the result of validating a configuration.
type Validation struct {
	Class  *plugins.ConnectorClass
	Items  []Item
	Groups []string // of keys, in the order in which forms show them

	// Lasting holds the warnings about a change that leaves wrong data behind. They stay true when the change is made.
	Lasting []string

	// Conditions holds the same warnings as conditions of data loss.
	Conditions []connectapi.Condition

	plugins *plugins.Registry // for the capabilities of other connectors
	names   settingname.Names
	outages map[string]int // by key: how many of its errors only mean that the connector's server is away
}

// Item is what validation found about one key.
type Item struct {
	Key   *connectapi.ConfigKey // nil: the key is not known
	Value connectapi.ConfigValue
	Text  *string // the value as text, or a placeholder for a secret; nil: null

	IsHarmless bool // see [UnusedKey]
}

// Errors returns all errors, in the order of the keys. Each names its key.
func (v *Validation) Errors() []string {
	var all []string
	for _, item := range v.Items {
		for _, text := range item.Value.Errors {
			unresolved := v.names.Of(item.Value.Name) + unresolvedWarning
			if slices.Contains(item.Value.Warnings, unresolved) { // it is probably the cause
				text += " (" + unresolved + ")"
			}
			all = append(all, v.labeled(item.Value.Name, text))
		}
	}
	return all
}

// Warnings returns the warnings, in the order of the keys, without those of harmless keys. Each names its key.
func (v *Validation) Warnings() []string {
	var all []string
	for _, item := range v.Items {
		if item.IsHarmless && len(item.Value.Warnings) == 1 {
			continue
		}
		for _, text := range item.Value.Warnings {
			all = append(all, v.labeled(item.Value.Name, text))
		}
	}
	return all
}

// labeled returns a text about any key with the name of that key, if the text needs it.
func (v *Validation) labeled(key, text string) string {
	if len(v.names) > 0 {
		if _, isOfPlugin := v.Class.Config.Key(key); isOfPlugin || key == connectorClassKey || v.names[key] != "" {
			return withLabel(v.names, key, text)
		}
	}
	return withKey(key, text)
}

// withLabel is like withKey for the key of a plugin that may run in a pipeline.
func withLabel(names settingname.Names, key, text string) string {
	for _, name := range []string{key, names.Of(key), names.Assignment(key)} {
		if strings.Contains(text, name) {
			return text
		}
	}
	return names.Label(key) + text
}

// withKey puts a key before a text that does not name it.
func withKey(key, text string) string {
	if strings.Contains(text, key) {
		return text
	}
	return key + ": " + text
}

// Validate checks a connector's configuration: the keys of the framework, of transforms and of converters, and the
// connector's own. For the latter it starts the plugin, which may connect to its database or service, and releases
// it again.
//
// The configuration may hold references. The result shows these, and never the values that they stand for.
func (val *validator) Validate(ctx context.Context, cfg map[string]string) (*Validation, error) {
	class, err := val.ClassOf(ctx, cfg)
	if err != nil {
		return nil, err
	}

	resolved, resolveErr := val.secretsOf(cfg["name"], cfg).Resolve(cfg["name"], cfg, class.Config)
	secretLists := removeSecretLists(resolved)

	v := &Validation{Class: class, plugins: val.plugins, names: settingname.In(cfg), outages: map[string]int{}}
	if err := val.validateKeys(ctx, v, resolved.Values); err != nil {
		return nil, resolved.HideInError(err)
	}
	if name := cfg["name"]; !utf8.ValidString(name) || strings.IndexFunc(name, unicode.IsControl) >= 0 {
		if len(v.item("name").Value.Errors) == 0 { // the key's own check sees only the trimmed name
			v.addError("name", fmt.Sprintf("the name %q must be UTF-8 without control characters", name))
		}
	} else if resolveErr == nil { // the plugin needs every value
		if err := val.rightsOf(cfg["name"], cfg).checkDeadLetterQueue(resolved.Values); err != nil {
			v.addError(policy.DeadLetterTopicKey, err.Error())
		}
		if err := val.validateWithPlugin(ctx, v, resolved); err != nil {
			return nil, resolved.HideInError(err)
		}
	}
	if err := val.validateConvertersAndTopics(v, resolved.Values); err != nil {
		return nil, resolved.HideInError(err)
	}

	if resolveErr == nil && val.checkOverrides(resolved.Values) == nil { // the worker's policy may forbid the files
		v.checkRegistries(ctx, resolved.Values, val.allowlistOf(OwnerOf(cfg).User))
	}

	v.item(plugins.VersionKey).Value.Recommended = val.plugins.Versions(plugins.SelectorOf(cfg))
	val.warnOfUnusedJar(v, cfg)
	if wanted := plugins.SelectorOf(cfg); val.plugins.Select(wanted) == nil {
		if _, err := val.plugins.Find(ctx, wanted); err != nil {
			v.addError(plugins.VersionKey, err.Error())
		}
	}
	v.addUnresolved(resolveErr)
	v.warnOfRemovals(ctx, resolved.Values)
	for _, key := range secretLists {
		v.addError(key, fmt.Sprintf("configuration %s must hold the names themselves and no reference: "+
			"they become parts of other settings, which are shown", key))
	}
	v.hideValues(resolved, providers.Mask(cfg, class.Config))
	return v, nil
}

func (val *validator) warnOfUnusedJar(v *Validation, cfg map[string]string) {
	if warning := val.UnusedJarWarning(cfg, v.Class); warning != "" {
		item := v.item(plugins.PluginKey)
		item.Value.Warnings = append(item.Value.Warnings, warning)
	}
}

// UnusedJarWarning returns a warning if the Java class of a configuration is installed, but one of our own connectors runs in
// its place, and the user has not chosen that. Otherwise it returns "". class is the one that runs, and may be nil.
func (val *validator) UnusedJarWarning(cfg map[string]string, class *plugins.ConnectorClass) string {
	wanted := plugins.SelectorOf(cfg)
	if class == nil || class.IsJava || wanted.Plugin != "" || wanted.Class == class.Name {
		return ""
	}

	wanted.Plugin = plugins.JavaPlugin
	jar := val.plugins.Select(wanted)
	if jar == nil {
		return ""
	}
	return fmt.Sprintf(
		"Penstock's own connector %s runs in place of the Java class in %s: set %s to %s for the jar, or to %s to keep it so",
		class.Name, filepath.Base(jar.Path), plugins.PluginKey, plugins.JavaPlugin, plugins.NativePlugin)
}

// ClassOf returns the class that validates a configuration: the newest version, if the one that it asks for is missing.
func (val *validator) ClassOf(ctx context.Context, cfg map[string]string) (*plugins.ConnectorClass, error) {
	if cfg[connectorClassKey] == "" {
		return nil, ErrNoClass
	}
	if err := checkSize(cfg, val.KeysOf(cfg)); err != nil {
		return nil, err
	}

	class, err := val.plugins.Find(ctx, plugins.SelectorOf(cfg))
	if _, hasUnknownVersion := errors.AsType[*plugins.UnknownVersionError](err); hasUnknownVersion {
		return val.plugins.Find(ctx, plugins.SelectorOf(cfg).AnyVersion())
	}
	return class, err
}

// validateKeys checks the configuration against the keys that the framework, the transforms and the plugin define, and
// against the worker's rules for overrides. The keys of converters and topic creation follow after those of the plugin,
// see validateConvertersAndTopics.
func (val *validator) validateKeys(ctx context.Context, v *Validation, cfg map[string]string) error {
	if err := v.addKeys(cfg, "", frameworkKeysFor(v.Class)); err != nil {
		return err
	}
	if err := val.checkTransformMemory(cfg); err != nil {
		v.addError("transforms", err.Error())
	} else {
		v.addTransforms(ctx, cfg)
	}
	if err := v.addKeys(cfg, "", v.Class.Config.Keys()); err != nil {
		return err
	}

	if v.Class.Sink {
		v.addErrors(sinkProblems(cfg, val.cfg.Group))
		v.warnOfAnonymousDeadLetters(cfg)
	} else if _, err := val.transactionTimeout(cfg); err != nil {
		v.addError(transactionIntervalKey, err.Error())
	}
	for _, key := range ownTopicKeys {
		if err := val.checkOwnTopic(key, cfg[key]); err != nil {
			v.addError(key, err.Error())
		}
	}
	val.addOverrides(v, cfg)
	v.warnOfUnknownProviders(cfg)
	for key, err := range val.refusedOverrides(cfg) {
		v.addError(key, err.Error())
	}
	for _, unused := range val.unusedKeysHere(cfg, v.Class) {
		if unused.IsRefused {
			v.addError(unused.Name, unused.Text)
		} else {
			item := v.item(unused.Name)
			item.Value.Warnings = append(item.Value.Warnings, unused.Text)
			item.IsHarmless = unused.IsHarmless
		}
	}
	return nil
}

// warnOfAnonymousDeadLetters warns if nobody could tell which topic a dead letter of a sink is from.
func (v *Validation) warnOfAnonymousDeadLetters(cfg map[string]string) {
	hasQueue := strings.TrimSpace(cfg[policy.DeadLetterTopicKey]) != ""
	if hasQueue && !policy.Is(cfg[policy.ContextHeadersKey], "true") && mayReadSeveralTopics(cfg) {
		item := v.item(policy.ContextHeadersKey)
		item.Value.Warnings = append(item.Value.Warnings, "without "+policy.ContextHeadersKey+"=true, a dead letter "+
			"names neither its error nor its topic, so a replay works only as long as that topic has the record")
	}
}

// addOverrides adds the settings of Kafka clients that the configuration has, and what is wrong with them.
func (val *validator) addOverrides(v *Validation, cfg map[string]string) {
	for _, client := range []string{"producer", "consumer", "admin"} {
		overrides := kafka.Overrides(cfg, client)
		for _, setting := range slices.Sorted(maps.Keys(overrides)) {
			key := &connectapi.ConfigKey{
				Name:       client + ".override." + setting,
				Type:       kafka.SettingType(setting),
				Importance: connectapi.Low,
				Doc:        fmt.Sprintf("The setting %s of the connector's %s clients.", setting, client),
			}
			value := connectapi.ConfigValue{Name: key.Name, Visible: true}
			if err := kafka.CheckSetting(client, setting, overrides[setting]); err != nil {
				value.Errors = []string{fmt.Sprintf("Invalid value %s for configuration %s: %v", overrides[setting], key.Name, err)}
			}
			v.Items = append(v.Items, Item{Key: key, Value: value, Text: valueText(key, value, cfg)})
		}

		// This reads the files that the settings name, which the worker's policy may forbid.
		setting := "security.protocol"
		if overrides[setting] == "" {
			setting = "bootstrap.servers" // another cluster needs other credentials
		}
		if overrides[setting] != "" && val.checkOverrides(cfg) == nil {
			if err := val.clients.CheckOverrides(client, overrides); err != nil {
				v.addError(client+".override."+setting, err.Error())
			}
		}
	}
}

const unresolvedWarning = " looks like a reference, but is not resolved: see config.providers in the worker's configuration"

var wholeReference = regexp.MustCompile(`^\$\{\w+:.+\}$`)

// warnOfUnknownProviders warns of the references that are left in a resolved configuration.
func (v *Validation) warnOfUnknownProviders(cfg map[string]string) {
	for _, key := range slices.Sorted(maps.Keys(cfg)) {
		if wholeReference.MatchString(cfg[key]) {
			item := v.item(key)
			item.Value.Warnings = append(item.Value.Warnings, v.names.Of(key)+unresolvedWarning)
		}
	}
}

// frameworkKeysFor returns the framework's keys without those that the plugin defines itself.
func frameworkKeysFor(class *plugins.ConnectorClass) []connectapi.ConfigKey {
	return slices.DeleteFunc(FrameworkKeys(class.Sink), func(key connectapi.ConfigKey) bool {
		own, isDefined := class.Config.Key(key.Name)
		return isDefined && !own.Internal
	})
}

// validateWithPlugin starts the plugin and lets it check the configuration.
func (val *validator) validateWithPlugin(ctx context.Context, v *Validation, resolved *providers.Resolved) error {
	cfg := resolved.Values
	process, err := val.startPlugin(ctx, v.Class, cfg, val.pluginLog(cfg["name"], v.Class, resolved))
	if err != nil {
		return err
	}

	answer, err := process.Validate(val.withShapeOf(ctx, cfg), v.Class.Name, cfg)
	if err == nil && OwnerOf(cfg).User == "" {
		val.validated.remember(process, cfg, answer.Findings)
		val.plugins.Release(ctx, process, v.Class)
	} else {
		_ = process.Stop(ctx) // only its answer matters, not how it ends
	}
	if exit, hasEnded := errors.AsType[*host.ExitError](err); hasEnded {
		if refusal, isRefused := errors.AsType[*grants.Refusal](exit.KilledFor); isRefused {
			v.addError(connectorClassKey, refusal.Error())
			return nil
		}
	}
	if err != nil {
		return err
	}

	if !v.Class.Sink {
		v.addErrors(exactlyOnceProblems(val.cfg.ExactlyOnce, v.Class, answer, cfg))
	}
	for _, finding := range answer.Findings {
		key := finding.Key
		if key == "" { // it is about the whole configuration
			key = connectorClassKey
		}

		item := v.item(key)
		earlierErrors := len(item.Value.Errors)
		for _, text := range finding.Errors {
			v.addError(key, text)
		}
		if finding.IsUnreachable {
			v.outages[key] += len(item.Value.Errors) - earlierErrors
		}

		if len(finding.Recommended) > 0 {
			item.Value.Recommended = finding.Recommended
		}
		item.Value.Warnings = append(item.Value.Warnings, finding.Warnings...)
		item.Value.Visible = item.Value.Visible && !finding.Hidden
	}
	return nil
}

func (val *validator) validateConvertersAndTopics(v *Validation, cfg map[string]string) error {
	for _, key := range []string{"header.converter", "key.converter", "value.converter"} {
		definition, err := convert.DefinitionIn(cfg, key)
		if err != nil {
			continue // the key's own validator has found that
		}
		if err := v.addKeys(keysUnder(cfg, key+"."), key+".", definition.Keys()); err != nil {
			return err
		}
	}

	if !v.Class.Sink {
		_, err := val.topicGroups(cfg)
		if wrong, isOfOneKey := errors.AsType[*topicKeyError](err); isOfOneKey {
			v.addError(wrong.key, err.Error())
		} else if err != nil {
			v.addError("topic.creation.groups", err.Error())
		}
		v.addErrors(val.invalidTopicSettings(cfg))

		const partitionsKey = topicCreationPrefix + "default.partitions"
		if IsReplica(cfg) && cfg[partitionsKey] != "" && !val.cfg.TopicCreation {
			v.addError(partitionsKey, "a table stream needs topics with one partition: set topic.creation.enable=true in the worker")
		}
	}
	return nil
}

// checkRegistries calls the external schema registries of the converters. A host that is not allowed is an error. Other
// failures are only warnings, since a task waits for its registry.
func (v *Validation) checkRegistries(ctx context.Context, cfg map[string]string, hosts *httpclient.Allowlist) {
	const timeout = 2 * time.Second

	for _, converter := range []string{"key.converter", "value.converter"} {
		key := converter + ".schema.registry.url"
		if cfg[converter] == "" || cfg[key] == "" {
			continue
		}

		ctx, cancel := context.WithTimeout(ctx, timeout)
		err := convert.CheckAllowedRegistry(ctx, cfg[converter], keysUnder(cfg, converter+"."), hosts)
		cancel()
		if errors.Is(err, httpclient.ErrNotAllowed) {
			v.addError(key, err.Error())
		} else if err != nil {
			item := v.item(key)
			item.Value.Warnings = append(item.Value.Warnings,
				fmt.Sprintf("%v. Fix that, or remove %s to use the registry that is part of Penstock", err, key))
		}
	}
}

// addKeys validates the values of some keys, and adds an item for each. The keys' names get the prefix.
func (v *Validation) addKeys(cfg map[string]string, prefix string, keys []connectapi.ConfigKey) error {
	definition, err := connectapi.NewConfigDef(keys...)
	if err != nil {
		return err
	}

	values := definition.WithPhrases(settingname.In(cfg).Phrase).Validate(cfg)
	for i, key := range definition.Keys() {
		if key.Internal {
			continue
		}

		value := values[i]
		text := valueText(&key, value, cfg)
		key.Name, value.Name = prefix+key.Name, prefix+value.Name
		v.Items = append(v.Items, Item{Key: &key, Value: value, Text: text})
		if key.Group != "" && !slices.Contains(v.Groups, key.Group) {
			v.Groups = append(v.Groups, key.Group)
		}
	}
	return nil
}

// valueText returns a value as it is shown, and nil for null.
func valueText(key *connectapi.ConfigKey, value connectapi.ConfigValue, cfg map[string]string) *string {
	raw, isSet := cfg[key.Name]
	switch {
	case key.Type == connectapi.PasswordConfig && isSet:
		return new(connectapi.Hidden)
	case key.Type == connectapi.PasswordConfig:
		return nil
	case value.Value != nil:
		return new(connectapi.FormatConfig(value.Value))
	case isSet:
		return &raw
	}
	return nil
}

// addTransforms adds the keys of each transform and predicate, and what is wrong with them.
func (v *Validation) addTransforms(ctx context.Context, cfg map[string]string) {
	first := len(v.Items)
	v.addAliases(cfg, "transforms", transformKeysFor)
	v.addAliases(cfg, "predicates", predicateKeysFor)
	for i := first; i < len(v.Items); i++ {
		if !strings.HasSuffix(v.Items[i].Value.Name, ".negate") {
			v.Items[i].Value.Errors = nil // transform.Check reports these too, and one report is enough
		}
	}

	for _, err := range splitErrors(transform.Check(ctx, cfg)) {
		if problem, ok := errors.AsType[*transform.Problem](err); ok {
			v.addError(problem.Key, problem.Error())
		} else {
			v.addError("transforms", err.Error())
		}
	}
}

// addAliases adds the keys of each alias in the list "transforms" or "predicates".
func (v *Validation) addAliases(cfg map[string]string, list string, keysFor func(class, alias string) []connectapi.ConfigKey) {
	const maxAliases = 100 // transform.Check refuses more
	aliases := kafka.SplitList(cfg[list])
	for i, alias := range aliases[:min(len(aliases), maxAliases)] {
		if slices.Contains(aliases[:i], alias) { // which transform.Check refuses, too
			continue
		}
		prefix := list + "." + alias + "."
		keys := keysFor(cfg[prefix+"type"], alias)
		_ = v.addKeys(keysUnder(cfg, prefix), prefix, keys) // it can't fail, since the definitions are this program's own
	}
}

var builtInVersionKey = connectapi.ConfigKey{
	Name:       "plugin.version",
	Type:       connectapi.StringConfig,
	Importance: connectapi.Low,
	Doc:        "Must not be set, since transforms and predicates are built in.",
}

// predicateKeysFor returns the keys of a predicate.
func predicateKeysFor(class, alias string) []connectapi.ConfigKey {
	keys := []connectapi.ConfigKey{{
		Name:       "type",
		Type:       connectapi.ClassConfig,
		Required:   true,
		Importance: connectapi.High,
		Suggested:  transform.PredicateClasses(),
		Doc:        "Class of the predicate.",
	}, builtInVersionKey}
	if definition, err := transform.PredicateDefinition(class); err == nil {
		keys = append(keys, definition.Keys()...)
	}
	return inGroup("Predicates: "+alias, keys)
}

// inGroup puts keys into a group of a form, in their order.
func inGroup(group string, keys []connectapi.ConfigKey) []connectapi.ConfigKey {
	for i := range keys {
		keys[i].Group, keys[i].Order = group, i
	}
	return keys
}

// transformKeysFor returns the keys of a transform.
func transformKeysFor(class, alias string) []connectapi.ConfigKey {
	keys := []connectapi.ConfigKey{
		{
			Name:       "type",
			Type:       connectapi.ClassConfig,
			Importance: connectapi.High,
			Required:   true,
			Suggested:  transform.Classes(),
			Doc:        "Class of the transformation.",
		},
		builtInVersionKey,
		{
			Name:       "negate",
			Type:       connectapi.BooleanConfig,
			Default:    new("false"),
			Importance: connectapi.Medium,
			Doc:        "Whether the predicate is negated.",
		},
		{
			Name:       "predicate",
			Type:       connectapi.StringConfig,
			Importance: connectapi.Medium,
			Doc:        "Alias of the predicate that decides whether it applies.",
		},
	}

	if definition, err := transform.Definition(class); err == nil {
		keys = append(keys, definition.Keys()...)
	}
	return inGroup("Transforms: "+alias, keys)
}

// splitErrors returns the errors that errors.Join has joined.
func splitErrors(err error) []error {
	if err == nil {
		return nil
	}
	if joined, ok := err.(interface{ Unwrap() []error }); ok {
		return joined.Unwrap()
	}
	return []error{err}
}

// addUnresolved adds an error for each reference that could not be resolved.
func (v *Validation) addUnresolved(err error) {
	for _, err := range splitErrors(err) {
		if unresolved, ok := errors.AsType[*providers.UnresolvedError](err); ok {
			v.addError(unresolved.Key, unresolved.Error())

			value := &v.item(unresolved.Key).Value // the error says more than that warning
			value.Warnings = slices.DeleteFunc(value.Warnings, func(w string) bool { return w == v.names.Of(unresolved.Key)+unresolvedWarning })
		}
	}
}

func (v *Validation) addErrors(errorsByKey map[string][]string) {
	for key, texts := range errorsByKey {
		for _, text := range texts {
			v.addError(key, text)
		}
	}
}

// addError adds an error to a key, unless the key has it already.
func (v *Validation) addError(key, text string) {
	item := v.item(key)
	if !slices.Contains(item.Value.Errors, text) {
		item.Value.Errors = append(item.Value.Errors, text)
	}
}

// item returns the item of a key. A key that has none is not known, and gets one before all others.
func (v *Validation) item(key string) *Item {
	for i := range v.Items {
		if v.Items[i].Value.Name == key {
			return &v.Items[i]
		}
	}

	unknown := Item{Value: connectapi.ConfigValue{Name: key, Visible: true}}
	v.Items = slices.Insert(v.Items, 0, unknown)
	return &v.Items[0]
}

// removeSecretLists removes lists of names that come from a configuration provider, and returns their keys. Their names
// become parts of other keys, so the result would show them.
func removeSecretLists(resolved *providers.Resolved) []string {
	var removed []string
	for _, key := range nameLists {
		if _, hasReference := resolved.Raw(key); hasReference {
			delete(resolved.Values, key)
			removed = append(removed, key)
		}
	}
	return removed
}

// quotedPattern matches errors of package regexp, which quote the regular expression.
var quotedPattern = regexp.MustCompile("(?s)(error parsing regexp: [^`]*): `.*`")

// hideValues puts references back where the result would show their values, and masks in place of other secrets.
func (v *Validation) hideValues(resolved *providers.Resolved, masked map[string]string) {
	for i := range v.Items {
		item := &v.Items[i]
		raw, hasReference := resolved.Raw(item.Value.Name)
		isPassword := item.Key != nil && item.Key.Type == connectapi.PasswordConfig
		shown, isSet := masked[item.Value.Name]
		if hasReference || isSet && shown != raw {
			item.Value.Value = nil
			if !isPassword {
				item.Text = &shown
			}
		}
		item.Value.Name = providers.HideSalts(item.Value.Name)

		item.Value.Recommended = slices.Clone(item.Value.Recommended) // it may be part of the key's definition
		for _, texts := range [][]string{item.Value.Errors, item.Value.Warnings, item.Value.Recommended} {
			for j := range texts {
				texts[j] = providers.HideSalts(resolved.HideBeside(shown, texts[j]))
				if hasReference {
					texts[j] = quotedPattern.ReplaceAllString(texts[j], "$1")
				}
			}
		}
	}
}
