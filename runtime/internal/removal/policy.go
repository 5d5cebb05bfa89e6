package removal

import (
	"cmp"
	"fmt"
	"maps"
	"strings"
	"unicode"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/topicrules"
)

// StampKey is the key of a stored configuration that says that the sink was created by a release which applies truncations by
// default. Users can neither set nor see it, and a change of the configuration neither adds nor removes it.
const StampKey = "penstock.follows.truncations"

// Key returns the setting that says whether a sink applies truncations.
func Key() connectapi.ConfigKey {
	return connectapi.ConfigKey{
		Name:       connectapi.TruncateKey,
		Type:       connectapi.BooleanConfig,
		Importance: connectapi.Medium,
		Group:      "Common",
		Order:      12,
		Width:      connectapi.ShortWidth,
		Display:    "Apply truncations",
		Doc: "Whether a sink empties its table when the source's table is truncated. Without it, the sink does so where that " +
			"is safe, and stops otherwise.",
	}
}

// Policy is what one sink does about deletes and truncations.
type Policy struct {
	sink   connectapi.Removals
	config map[string]string
	shape  connectapi.RecordShape

	appendedTopics string // see connectapi.Capabilities
}

// PolicyOf returns the policy of a sink whose transforms give records a shape. It returns nil for a sink that keeps no rows.
func PolicyOf(can *connectapi.Capabilities, config map[string]string, shape connectapi.RecordShape) *Policy {
	switch {
	case can.Removals != nil:
		return &Policy{*can.Removals, config, shape, can.AppendedTopics.Of(config)}
	case can.AppendsOnly.Holds(config):
		return nil
	}
	return &Policy{connectapi.Removals{CanTruncate: connectapi.Always}, config, shape, ""} // it may apply whatever it gets
}

// forTopic returns the policy with the settings that are given for one topic.
func (p *Policy) forTopic(topic string) *Policy {
	own := *p
	own.config = maps.Clone(p.config)
	routed, _ := topicrules.Route(p.shape, topic)
	for key, value := range p.config {
		if setting, isOverride := strings.CutPrefix(key, "topic.override."+routed+"."); isOverride {
			own.config[setting] = value
		}
	}

	for appended := range strings.SplitSeq(p.appendedTopics, ",") {
		if appended = strings.TrimSpace(appended); appended == topic || appended == routed {
			own.sink.AppliesDeletes, own.sink.StoresEvents = "", connectapi.Always
		}
	}
	return &own
}

func (p *Policy) holds(rule connectapi.Rule) bool { return rule.Holds(p.config) }

func (p *Policy) isToldToTruncate() bool { return p.holds(connectapi.TruncateKey + "=true") }

func (p *Policy) isToldToKeepRows() bool { return p.holds(connectapi.TruncateKey + "=false") }

// TaskConfig returns the configuration that a task's plugin gets. It tells the plugin to apply the truncations that the gate passes.
func (p *Policy) TaskConfig(config map[string]string) map[string]string {
	if p.isToldToKeepRows() || p.obstacle() != "" {
		return config
	}
	config = maps.Clone(config)
	config[connectapi.TruncateKey] = "true"
	return config
}

// obstacle returns why the sink applies no truncation at all, or "".
func (p *Policy) obstacle() string {
	switch {
	case !p.holds(p.sink.CanTruncate):
		return "the sink can't empty a table with its settings"
	case p.isToldToTruncate():
		return ""
	case !p.holds(p.sink.AppliesDeletes):
		return "the sink was not told to remove rows"
	case p.config[StampKey] == "":
		return "the sink was created before sinks applied truncations by default"
	}
	return ""
}

// choices returns what a user can do about a truncation that stops the task.
func (p *Policy) choices() string {
	const keep = "set " + connectapi.TruncateKey + "=false to keep the rows"
	if p.holds(p.sink.CanTruncate) {
		return "Set " + connectapi.TruncateKey + "=true to remove all rows of the sink's table, or " + keep
	}
	return cmp.Or(p.sink.TruncateAdvice, "Empty the sink's table yourself and skip the record") + ", or " + keep
}

// sharedTable returns why a topic may not be the only one of its table, or "". topics are all that the sink reads.
func (p *Policy) sharedTable(topic string, topics []string) string {
	own, isKnown := p.tableOf(topic)
	if !isKnown {
		return "a transform chooses the table for each row"
	}

	for _, other := range topics {
		if other == topic {
			continue
		}
		if table, isKnown := p.tableOf(other); !isKnown || table == own {
			return fmt.Sprintf("the topics %s and %s may feed the same table", topic, other)
		}
	}
	return ""
}

// tableOf returns a text that is equal for topics whose rows may go to the same table.
func (p *Policy) tableOf(topic string) (table string, isKnown bool) {
	topic, isKnown = topicrules.Route(p.shape, topic)
	for pair := range strings.SplitSeq(p.sink.TableMap.Of(p.config), ",") {
		if at := strings.IndexAny(pair, ":="); at >= 0 && strings.TrimSpace(pair[:at]) == topic {
			return simplified(pair[at+1:]), isKnown
		}
	}

	var name connectapi.Derived
	for _, element := range p.sink.TableName {
		name = append(name, strings.ReplaceAll(element, "TOPIC", topic))
	}
	lastPart := topic[strings.LastIndexByte(topic, '.')+1:]
	placeholders := strings.NewReplacer("${topic}", topic, "${source.table}", lastPart)
	return simplified(placeholders.Replace(cmp.Or(name.Of(p.config), topic))), isKnown
}

// simplified returns a name without the differences that sources and sinks may remove: case and punctuation.
func simplified(name string) string {
	return strings.Map(func(r rune) rune {
		if r < unicode.MaxASCII && (unicode.IsLetter(r) || unicode.IsDigit(r)) {
			return unicode.ToLower(r)
		}
		return '_'
	}, strings.TrimSpace(name))
}

// Notice is a warning at a setting.
type Notice struct{ Key, Text string }

// Notices returns what the sink will do about deletes and truncations, as far as the user has not said that. topics are those
// that the configuration names.
func (p *Policy) Notices(topics []string) (notices []Notice) {
	if p.holds(p.sink.LacksDeleteSetting) {
		text := "the sink writes rows by their keys, and will stop at the first delete. " + p.sink.DeleteChoices
		notices = append(notices, Notice{p.sink.LacksDeleteSetting.Settings()[0], text})
	}
	if text := p.truncationNotice(topics); text != "" {
		notices = append(notices, Notice{connectapi.TruncateKey, text})
	}
	return notices
}

// truncationNotice returns "" for a sink that will do as it was told, or of which nothing suggests that it reads change events.
func (p *Policy) truncationNotice(topics []string) string {
	unwraps := p.shape.Unwrapped != connectapi.NoRecords
	keepsEvents := p.holds(p.sink.StoresEvents) && !unwraps
	if p.isToldToKeepRows() || keepsEvents || p.shape.DeletesDroppedBy.Transform != "" {
		return ""
	}

	obstacle := p.obstacle()
	if obstacle == "" && p.isToldToTruncate() {
		return ""
	}
	const maxCompared = 20 // each is compared with all others
	topics = topics[:min(len(topics), maxCompared)]
	for _, topic := range topics {
		obstacle = cmp.Or(obstacle, p.sharedTable(topic, topics))
	}

	appliesDeletes := p.holds(p.sink.AppliesDeletes)
	deletesByDefault := p.sink.AppliesDeletes.Holds(nil)
	switch {
	case obstacle != "" && (unwraps || appliesDeletes || p.isToldToTruncate() || p.holds(p.sink.LacksDeleteSetting)):
		return "the sink will stop if a table of its source is truncated, since " + obstacle + ". " + p.choices()
	case obstacle == "" && (unwraps || !deletesByDefault):
		return "a truncation in the source will empty the sink's table, if only that table feeds it, through its own topic " +
			"with one partition. Otherwise the sink will stop there. " + p.choices()
	}
	return ""
}
