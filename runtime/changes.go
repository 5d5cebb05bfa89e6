package runtime

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/runtime/plugins"
	"github.com/penstockio/penstock/runtime/providers"
)

// Some things can only be said of a configuration by comparing it with the one that it replaces. A connector never sends its
// records again by itself, so whoever hides a column has to learn that the old records still have it. And a connector
// must not be frozen while its database is away.

// Change is the replacement of a connector's configuration. References in it are not resolved.
type Change struct {
	Before, After map[string]string
	Owner         string                       // of the connector; see OwnerOf
	Topics        []string                     // that the connector has used
	Others        map[string]map[string]string // the configurations of the other connectors, by name
}

// AddChange completes the validation of a configuration that replaces another one.
func (val *validator) AddChange(v *Validation, change Change) {
	if !val.SameClass(change.Before[connectorClassKey], change.After[connectorClassKey]) {
		return
	}

	can := plugins.CapabilitiesOf(v.Class)
	changed := change.keysByEffect(v.Class)
	if can.AppendsOnly.Holds(change.Before) && can.AppendsOnly.Holds(change.After) { // keys are only data there
		changed[connectapi.AffectsValues] = append(changed[connectapi.AffectsValues], changed[connectapi.AffectsKeys]...)
		delete(changed, connectapi.AffectsKeys)
	}

	for _, key := range slices.Sorted(maps.Keys(v.outages)) {
		item := v.item(key)
		connectsAsBefore := len(changed[connectapi.AffectsConnection]) == 0 && change.Before[key] == change.After[key]
		if isOnlyOutage := v.outages[key] == len(item.Value.Errors); !isOnlyOutage || !connectsAsBefore {
			continue
		}

		reason := strings.Join(item.Value.Errors, "; ")
		item.Value.Errors = nil
		if maps.Equal(change.Before, change.After) {
			v.addWarning(key, "the configuration is not checked against the server, which is away: "+reason)
			continue
		}
		v.addWarning(key, "the change is not checked against the server, which is away; when it is back, see penstock connector status "+
			change.After["name"]+". The reason: "+reason)
	}

	if keys := changed[connectapi.AffectsCreation]; len(keys) > 0 && len(change.Topics) > 0 {
		existing := "Topics that exist stay as they are: see penstock topic alter"
		if v.Class.Sink {
			existing = "Tables that exist stay as they are: change them with their own tools, or rebuild them"
		}
		v.addWarning(keys[0], "the change of "+v.names.List(keys)+" only applies to what is created later. "+existing)
	}

	for _, invalidation := range can.Invalidations {
		if invalidation.Applies(change.Before, change.After, len(change.Topics) > 0) {
			text, _ := invalidation.Warning.Fill(providers.Mask(change.After, v.Class.Config))
			v.addWarning(invalidation.Setting, text)
		}
	}

	explain := change.explainForSource
	if v.Class.Sink {
		explain = change.explainForSink
	}
	for _, effect := range effectsOnRecords {
		keys := changed[effect]
		if len(keys) == 0 {
			continue
		}

		key := keys[0]
		if strings.HasPrefix(key, "transforms.") { // an alias is no key
			key = "transforms"
		}
		text := "the change of " + v.names.List(keys) + " only applies to new records. " + explain(effect, can)
		v.addWarning(key, text)

		if code, leavesWrongData := dataLossCodes[effect]; leavesWrongData && len(change.Topics) > 0 {
			v.Lasting = append(v.Lasting, text)
			v.Conditions = append(v.Conditions, connectapi.Condition{
				Code:     code,
				Subject:  connectapi.Subject{Setting: strings.Join(keys, ", ")},
				Severity: connectapi.SeverityDataLoss,
				Message:  text,
				Remedy:   connectapi.Remedy{Action: connectapi.ActionRebuild},
			})
		}
	}
}

// dataLossCodes has the codes of the conditions for the changes that leave wrong data behind.
var dataLossCodes = map[connectapi.Effect]string{
	connectapi.AffectsColumns: "columns-changed",
	connectapi.AffectsKeys:    "keys-changed",
}

// AddStoredOffsets warns that a new connector goes on from the offsets of an earlier one with its name. Users delete a
// connector and create it again to make it begin anew, and wonder why nothing comes.
func (val *validator) AddStoredOffsets(ctx context.Context, v *Validation, cfg map[string]string) {
	// Offsets in other places are there on purpose, and a validation must neither create a topic nor wait for another cluster.
	keysOfOtherPlaces := []string{
		offsetTopicKey, "consumer.override.group.id", "consumer.override.bootstrap.servers", "producer.override.bootstrap.servers",
		"admin.override.bootstrap.servers",
	}
	if slices.ContainsFunc(keysOfOtherPlaces, func(key string) bool { return cfg[key] != "" }) {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	name := cfg["name"]
	if positions, err := val.offsetEditor.Offsets(ctx, name, cfg); err != nil || len(positions) == 0 { // the tasks report such an error
		return
	}

	item := v.item("name")
	item.Value.Warnings = append(item.Value.Warnings, fmt.Sprintf("an earlier connector with the name %s has left offsets, so "+
		"this one goes on from there. To start over, run penstock connector offsets reset %[1]s", name))
}

// effectsOnRecords lists the effects that concern records, the gravest first.
var effectsOnRecords = []connectapi.Effect{
	connectapi.AffectsColumns, connectapi.AffectsKeys, connectapi.AffectsTopics, connectapi.AffectsValues, connectapi.AffectsRows,
}

// explainForSink returns what the change of a sink leaves behind, and what to do about it.
func (c Change) explainForSink(effect connectapi.Effect, can *connectapi.Capabilities) string {
	rebuild := "To write everything again, stop the sink, empty its target, and run penstock connector offsets reset " + c.After["name"]
	if can.CanRebuild.Holds(c.After) {
		rebuild = "To write everything again, run penstock connector reload " + c.After["name"]
	}

	switch effect {
	case connectapi.AffectsColumns:
		return "What it hides is still readable in the target, and what it uncovers is missing there. " + rebuild
	case connectapi.AffectsKeys:
		return "Rows stay in the target under their old keys, where no update or delete reaches them. " + rebuild
	case connectapi.AffectsTopics:
		return "They may go to another index, table or folder, which lacks the earlier ones. The old one stays. " + rebuild
	case connectapi.AffectsValues:
		return "Earlier ones keep their form in the target. " + rebuild
	}
	return "What is left out now stays in the target, and what was left out before is not made up for. " + rebuild
}

// explainForSource returns what the change of a source leaves behind, and what to do about it.
func (c Change) explainForSource(effect connectapi.Effect, can *connectapi.Capabilities) string {
	name, sinks := c.After["name"], c.describeSinks()
	sendAgain := "run penstock connector offsets reset " + name
	if can.TakesSignals() {
		sendAgain = "run penstock connector snapshot " + name + " with the names of the tables"
		if can.Changes.NeedsBlockingSnapshot.Holds(c.After) {
			sendAgain += " and --blocking"
		}
	}

	const rebuild = "rebuild the sinks' targets (penstock connector reload does that, or says how)"

	switch effect {
	case connectapi.AffectsColumns:
		return fmt.Sprintf("What it hides is still readable in the topics and in %s, and what it uncovers is missing there. "+
			"To send the rows again, %s. To erase hidden values, delete their topics and dead letter queues before that (penstock topic delete), and %s",
			sinks, sendAgain, rebuild)
	case connectapi.AffectsKeys:
		return fmt.Sprintf("Rows stay under their old keys in the topics and in %s, where no update or delete reaches them. "+
			"Delete their topics (penstock topic delete), %s, and %s", sinks, sendAgain, rebuild)
	case connectapi.AffectsTopics:
		return fmt.Sprintf("They may go to other topics, which %s may not read. If those lack the earlier rows, %s. "+
			"The old topics stay until you delete them", sinks, sendAgain)
	case connectapi.AffectsValues:
		return fmt.Sprintf("Earlier ones keep their form in the topics and in %s, which may refuse the new one. "+
			"To have one form, %s; if types have changed, also %s. Do that too if the change applies to a column of a key: "+
			"rows would be there twice otherwise", sinks, sendAgain, rebuild)
	}
	return fmt.Sprintf("What is left out now stays in the topics and in %s, and what was left out before is not made up for. "+
		"To send the present rows, %s", sinks, sendAgain)
}

// describeSinks names the sinks that read the connector's topics.
func (c Change) describeSinks() string {
	const maxNames = 5

	var names []string
	readers := trustedReaders(c.Owner, c.Others)
	for _, name := range slices.Sorted(maps.Keys(readers)) {
		if slices.ContainsFunc(c.Topics, readers[name]) {
			names = append(names, name)
		}
	}

	if len(names) == 0 {
		return "their consumers"
	}
	if len(names) > maxNames {
		names = append(names[:maxNames], "and others")
	}
	return "the sinks (" + strings.Join(names, ", ") + ")"
}

// keysByEffect returns the keys whose values differ, sorted, by what they affect.
func (c Change) keysByEffect(class *plugins.ConnectorClass) map[connectapi.Effect][]string {
	changed := map[connectapi.Effect][]string{}
	for _, key := range class.Config.Keys() {
		if valueInEffect(key, c.Before) != valueInEffect(key, c.After) {
			changed[key.Affects] = append(changed[key.Affects], key.Name)
		}
	}

	for _, name := range slices.Concat(slices.Collect(maps.Keys(c.Before)), slices.Collect(maps.Keys(c.After))) {
		if strings.TrimSpace(c.Before[name]) != strings.TrimSpace(c.After[name]) {
			effect := effectOfOtherKey(name, class)
			changed[effect] = append(changed[effect], providers.HideSalts(name))
		}
	}
	c.addTransforms(changed)

	for effect, keys := range changed {
		slices.Sort(keys)
		changed[effect] = slices.Compact(keys)
	}
	return changed
}

// valueInEffect returns the value of a key in a form that is the same whether it is written out, left to the default,
// or given under the old name.
func valueInEffect(key connectapi.ConfigKey, cfg map[string]string) string {
	text, isSet := cfg[key.Name]
	if !isSet && key.OldName != "" {
		text, isSet = cfg[key.OldName]
	}
	if !isSet && key.Default != nil {
		text = *key.Default
	}

	if isWord := key.Type == connectapi.BooleanConfig || len(key.OneOf)+len(key.Suggested) > 0; isWord {
		text = strings.ToLower(text)
	}
	return strings.TrimSpace(text)
}

// formatKeys are the keys of converters that decide what the bytes of a record are. The empty one stands for the class.
var formatKeys = []string{
	"", ".schemas.enable", ".decimal.format", ".replace.null.with.default", ".converter.encoding", ".scrub.invalid.names",
}

// effectOfOtherKey returns what a key affects that belongs to a converter, or that the plugin describes by a pattern.
func effectOfOtherKey(name string, class *plugins.ConnectorClass) connectapi.Effect {
	if class.Sink && strings.Contains(name, ".converter") { // it has to follow its topics, and is changed to read them at all
		return ""
	}
	if rest, ok := strings.CutPrefix(name, "key.converter"); ok && slices.Contains(formatKeys, rest) {
		return connectapi.AffectsKeys
	}
	if rest, ok := strings.CutPrefix(name, "value.converter"); ok && slices.Contains(formatKeys, rest) {
		return connectapi.AffectsValues
	}

	if strings.HasPrefix(name, topicCreationPrefix) && !class.Sink {
		return connectapi.AffectsCreation
	}
	if isTransformKey := strings.HasPrefix(name, "transforms.") || strings.HasPrefix(name, "predicates."); isTransformKey {
		return ""
	}
	for _, other := range class.OtherKeys {
		if matchesWhole(other.Pattern, name) {
			return other.Affects
		}
	}
	return ""
}

// addTransforms adds the transforms that are new, gone or different, and the list if only its order has changed.
func (c Change) addTransforms(changed map[connectapi.Effect][]string) {
	before, after := kafka.SplitList(c.Before["transforms"]), kafka.SplitList(c.After["transforms"])
	for _, alias := range slices.Concat(before, after) {
		old, now := transformSettings(c.Before, alias), transformSettings(c.After, alias)
		if maps.Equal(old, now) {
			continue
		}

		for _, settings := range []map[string]string{old, now} {
			if settings != nil {
				effect := effectOfTransform(settings["type"])
				changed[effect] = append(changed[effect], "transforms."+alias)
			}
		}
	}

	if !slices.Equal(before, after) && slices.Equal(slices.Sorted(slices.Values(before)), slices.Sorted(slices.Values(after))) {
		changed[connectapi.AffectsValues] = append(changed[connectapi.AffectsValues], "transforms")
	}
}

// transformSettings returns the keys of a transform and of its predicate, or nil if the transform is not in the list.
func transformSettings(cfg map[string]string, alias string) map[string]string {
	if !slices.Contains(kafka.SplitList(cfg["transforms"]), alias) {
		return nil
	}

	settings := keysUnder(cfg, "transforms."+alias+".")
	for key, value := range keysUnder(cfg, "predicates."+settings["predicate"]+".") {
		settings["predicate."+key] = value
	}
	return settings
}

// effectOfTransform returns what a class of transforms affects.
func effectOfTransform(class string) connectapi.Effect {
	name, part, _ := strings.Cut(strings.TrimSpace(class[strings.LastIndexByte(class, '.')+1:]), "$")

	switch {
	case name == "Filter", name == "TombstoneHandler":
		return connectapi.AffectsRows
	case strings.HasSuffix(name, "Router"), name == "ExtractTopic":
		return connectapi.AffectsTopics
	case part == "Key" && name != "HeaderFrom", name == "ValueToKey", name == "PartitionRouting":
		return connectapi.AffectsKeys
	case slices.Contains([]string{"MaskField", "ReplaceField", "ExtractField", "Drop", "DropHeaders"}, name):
		return connectapi.AffectsColumns
	}
	return connectapi.AffectsValues
}
