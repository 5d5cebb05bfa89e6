package runtime

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"unicode"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/format/javaregexp"
	"github.com/penstockio/penstock/runtime/convert"
	"github.com/penstockio/penstock/runtime/internal/removal"
	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/runtime/plugins"
	"github.com/penstockio/penstock/runtime/policy"
	"github.com/penstockio/penstock/runtime/sink"
)

const connectorClassKey = "connector.class"

// TaskWeightKey is how much a task of the connector counts when the group shares out tasks. Kafka Connect has no such
// key.
const TaskWeightKey = "tasks.weight"

// FrameworkKeys returns the keys that every source or sink connector has, in Kafka Connect's order (its classes
// ConnectorConfig, SourceConnectorConfig and SinkConnectorConfig).
func FrameworkKeys(isSink bool) []connectapi.ConfigKey {
	keys := basicKeys()
	if isSink {
		keys = append(keys, sinkTopicKeys()...)
	}
	keys = append(keys, converterKeys()...)
	keys = append(keys, versionKeys()...)
	keys = append(keys, reloadKey)
	keys = append(keys, transformKeys()...)
	keys = append(keys, policy.Keys()...)
	if isSink {
		keys = append(keys, policy.SkipKey(), removal.Key(), unfitValuesKey)
	}
	keys = append(keys, weightKey)
	keys = append(keys, RestartKeys()...)
	if !isSink {
		keys = append(keys, exactlyOnceKeys()...)
		keys = append(keys, topicCreationKey, offsetTopicDefinition)
	}
	return keys
}

// commonGroup is the group under which forms show the keys that most connectors set.
const commonGroup = "Common"

func basicKeys() []connectapi.ConfigKey {
	return []connectapi.ConfigKey{
		{
			Name:       "name",
			Type:       connectapi.StringConfig,
			Required:   true,
			Importance: connectapi.High,
			Group:      commonGroup,
			Order:      1,
			Width:      connectapi.MediumWidth,
			Display:    "Connector name",
			Doc:        "Globally unique name to use for this connector.",
			Validators: []func(any) error{checkName},
		},
		{
			Name:       connectorClassKey,
			Type:       connectapi.StringConfig,
			Required:   true,
			Importance: connectapi.High,
			Group:      commonGroup,
			Order:      2,
			Width:      connectapi.LongWidth,
			Display:    "Connector class",
			Doc:        "Name of a connector, or of a Java class that it replaces.",
		},
		{
			Name:       "tasks.max",
			Type:       connectapi.IntConfig,
			Default:    new("1"),
			Min:        new(1.0),
			Max:        new(10_000.0),
			Importance: connectapi.High,
			Group:      commonGroup,
			Order:      3,
			Width:      connectapi.ShortWidth,
			Display:    "Tasks max",
			Doc:        "Maximum number of tasks to use for this connector.",
		},
		{
			Name:       "tasks.max.enforce",
			Type:       connectapi.BooleanConfig,
			Default:    new("true"),
			Importance: connectapi.Low,
			Group:      commonGroup,
			Order:      3,
			Width:      connectapi.ShortWidth,
			Display:    "Enforce tasks max",
			Doc:        "Whether more tasks than tasks.max are an error.",
		},
	}
}

var reloadKey = connectapi.ConfigKey{
	Name:       "config.action.reload",
	Type:       connectapi.StringConfig,
	Default:    new("restart"),
	OneOf:      []string{"none", "restart"},
	Importance: connectapi.Low,
	Group:      commonGroup,
	Order:      10,
	Width:      connectapi.MediumWidth,
	Display:    "Reload Action",
	Doc:        "Whether the connector and its tasks restart when the value of a reference has changed.",
}

var weightKey = connectapi.ConfigKey{
	Name:       TaskWeightKey,
	Type:       connectapi.IntConfig,
	Default:    new("1"),
	Min:        new(1.0),
	Importance: connectapi.Low,
	Group:      commonGroup,
	Order:      11,
	Width:      connectapi.ShortWidth,
	Display:    "Weight of a task",
	Doc:        "How much one task counts, compared with other connectors' tasks, when the worker group shares out tasks.",
}

var topicCreationKey = connectapi.ConfigKey{
	Name:       "topic.creation.groups",
	Type:       connectapi.ListConfig,
	Default:    new(""),
	Importance: connectapi.Low,
	Group:      "Topic Creation",
	Width:      connectapi.LongWidth,
	Display:    "Topic Creation Groups",
	Doc:        "Groups of settings for topics this connector creates.",
}

var offsetTopicDefinition = connectapi.ConfigKey{
	Name:       offsetTopicKey,
	Type:       connectapi.StringConfig,
	Importance: connectapi.Low,
	Group:      "offsets.topic",
	Order:      1,
	Width:      connectapi.LongWidth,
	Display:    "Offsets topic",
	Doc:        "Topic for the offsets of this connector, which is created if need be; without it the worker's is used.",
	Validators: []func(any) error{kafka.CheckTopicName},
}

func sinkTopicKeys() []connectapi.ConfigKey {
	return []connectapi.ConfigKey{
		{
			Name:       "topics",
			Type:       connectapi.ListConfig,
			Default:    new(""),
			Importance: connectapi.High,
			Group:      commonGroup,
			Order:      4,
			Width:      connectapi.LongWidth,
			Display:    "Topics",
			Doc:        "List of topics to consume, separated by commas.",
		},
		{
			Name:       "topics.regex",
			Type:       connectapi.StringConfig,
			Default:    new(""),
			Importance: connectapi.High,
			Group:      commonGroup,
			Order:      4,
			Width:      connectapi.LongWidth,
			Display:    "Topics regex",
			Doc:        "Regular expression giving topics to consume; it must match the whole name.",
			Validators: []func(any) error{checkPattern},
		},
	}
}

func converterKeys() []connectapi.ConfigKey {
	keys := []connectapi.ConfigKey{
		{
			Name:       "key.converter",
			Order:      5,
			Display:    "Key converter class",
			Suggested:  convert.Classes(),
			Doc:        "Converter of this connector; without it the worker's is used.",
			Validators: []func(any) error{checkConverter},
		},
		{
			Name:       "value.converter",
			Order:      6,
			Display:    "Value converter class",
			Suggested:  convert.Classes(),
			Doc:        "Converter of this connector; without it the worker's is used.",
			Validators: []func(any) error{checkConverter},
		},
		{
			Name:       "header.converter",
			Order:      7,
			Display:    "Header converter class",
			Suggested:  append([]string{convert.SimpleHeader}, convert.Classes()...),
			Doc:        "Header converter of this connector; without it the worker's is used.",
			Validators: []func(any) error{checkHeaderConverter},
		},
	}

	for i := range keys {
		keys[i].Type = connectapi.ClassConfig
		keys[i].Importance = connectapi.Low
		keys[i].Group = commonGroup
		keys[i].Width = connectapi.ShortWidth
	}
	return keys
}

func versionKeys() []connectapi.ConfigKey {
	keys := []connectapi.ConfigKey{{
		Name:    plugins.VersionKey,
		Order:   2,
		Display: "Connector version",
		Doc:     "Version of the plugin, or a range such as [1.2,2.0). The newest one that fits is used.",
	}, {
		Name:    plugins.PluginKey,
		Order:   2,
		Display: "Java or native",
		OneOf:   []string{plugins.JavaPlugin, plugins.NativePlugin},
		Doc:     "Whether a Java class runs from its jar, or as the connector of Penstock that replaces it. The default depends on the class.",
	}}
	for _, converter := range converterKeys() {
		keys = append(keys, connectapi.ConfigKey{
			Name:       converter.Name + ".plugin.version",
			Order:      converter.Order,
			Doc:        "Must not be set, since converters are built in.",
			Validators: []func(any) error{refuseConverterVersion},
		})
	}

	for i := range keys {
		keys[i].Type = connectapi.StringConfig
		keys[i].Importance = connectapi.Low
		keys[i].Group = commonGroup
		keys[i].Width = connectapi.ShortWidth
	}
	return keys
}

func refuseConverterVersion(value any) error {
	if version, _ := value.(string); version != "" {
		return errors.New("converters are built in and have no versions to choose from; remove this setting")
	}
	return nil
}

func transformKeys() []connectapi.ConfigKey {
	return []connectapi.ConfigKey{
		{
			Name:        "transforms",
			SelectsData: true,
			Type:        connectapi.ListConfig,
			Default:     new(""),
			Importance:  connectapi.Low,
			Group:       "Transforms",
			Order:       8,
			Width:       connectapi.LongWidth,
			Display:     "Transforms",
			Doc:         "Aliases for the transformations to be applied to records.",
		},
		{
			Name:       "predicates",
			Type:       connectapi.ListConfig,
			Default:    new(""),
			Importance: connectapi.Low,
			Group:      "Predicates",
			Order:      9,
			Width:      connectapi.LongWidth,
			Display:    "Predicates",
			Doc:        "Aliases for the predicates used by transformations.",
		},
	}
}

func checkConverter(value any) error {
	class, _ := value.(string)
	if class == "" {
		return nil
	}
	if _, ok := convert.Resolve(class); !ok {
		return fmt.Errorf("Class %s could not be found; converters in Java can't be used, and these are built in: %s",
			class, strings.Join(convert.Classes(), ", "))
	}
	return nil
}

func checkHeaderConverter(value any) error {
	class, _ := value.(string)
	if class == "Simple" || strings.HasSuffix(class, "SimpleHeaderConverter") {
		return nil
	}
	return checkConverter(value)
}

// maxNameBytes limits the name of a connector. It is a part of the ids of its clients, which have 256 bytes at most, and of
// what a worker tells its group.
const maxNameBytes = 200

func checkName(value any) error {
	name, _ := value.(string)
	if len(name) > maxNameBytes {
		return fmt.Errorf("String may not be longer than %d bytes", maxNameBytes)
	}
	if name == "" {
		return errors.New("String may not be empty")
	}
	if strings.ContainsFunc(name, unicode.IsControl) {
		return errors.New("String may not contain control sequences")
	}
	return nil
}

func checkPattern(value any) error {
	pattern, _ := value.(string)
	_, err := javaregexp.Compile(pattern)
	return err
}

// sinkProblems returns what is wrong with a sink's topics and group, by key. The validators of single keys can't find
// that.
func sinkProblems(cfg map[string]string, workerGroup string) map[string][]string {
	problems := map[string][]string{}
	addForTopics := func(text string) {
		problems["topics"] = append(problems["topics"], text)
		problems["topics.regex"] = append(problems["topics.regex"], text)
	}

	topics, pattern := kafka.SplitList(cfg["topics"]), strings.TrimSpace(cfg["topics.regex"])
	switch {
	case len(topics) > 0 && pattern != "":
		addForTopics("topics and topics.regex are mutually exclusive options, but both are set.")
	case len(topics) == 0 && pattern == "":
		addForTopics("Must configure one of topics or topics.regex")
	}

	for _, topic := range topics {
		if err := kafka.CheckTopicName(topic); err != nil && !strings.Contains(topic, "${") { // that has its own warning
			problems["topics"] = append(problems["topics"], fmt.Sprintf("topics has %.300q: %v. For a pattern, use topics.regex", topic, err))
			break
		}
	}

	if queue := strings.TrimSpace(cfg[policy.DeadLetterTopicKey]); sink.Reads(cfg, queue) {
		addForTopics(fmt.Sprintf("The DLQ topic '%s' may not be among the topics the sink reads: "+
			"it would read its own failures.", queue))
	}

	if group := cmp.Or(strings.TrimSpace(cfg[consumerGroupKey]), "connect-"+cfg["name"]); group == workerGroup {
		problems["name"] = append(problems["name"],
			fmt.Sprintf("Consumer group %s would be that of the workers themselves: choose another name.", group))
	}
	return problems
}
