package control

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"strconv"
	"strings"

	"github.com/penstockio/penstock/internal/pipeline/features"
	"github.com/penstockio/penstock/internal/pipeline/namestyle"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/internal/pipeline/spec/eventspec"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime"
)

// A target for change events has a sink that writes them into topics. For a webhook or a connector those topics are queues of the
// pipeline, and a second sink, the follower, reads them like any topics.

const jsonConverter = "org.apache.kafka.connect.json.JsonConverter"

// addDetails makes the source send what the targets for change events need.
func (in Input) addDetails(fixed map[string]string, source *features.Part) {
	fixed[streamspec.DetailsKey] = ""
	for _, target := range in.File.Targets {
		switch {
		case target.HasOldValues:
			fixed[streamspec.DetailsKey] = streamspec.OldRowDetails
		case pipelinefile.GetsEvents(target) && source.HasSetting(streamspec.DetailsKey):
			fixed[streamspec.DetailsKey] = cmp.Or(fixed[streamspec.DetailsKey], streamspec.BasicDetails)
		}
	}
}

func skipsInitialLoad(t api.PipelineTarget) bool { return t.InitialLoad != nil && !*t.InitialLoad }

func (in Input) eventSpecOf(name string) eventspec.Spec {
	target := in.File.Targets[name]
	spec := eventspec.Spec{
		Pipeline:         in.File.Name,
		Prefix:           Prefix(in.File.Name, in.ID),
		Target:           name,
		Topic:            cmp.Or(target.Topic, "{pipeline}.{namespace}.{table}"),
		Names:            namestyle.Style(target.Names),
		SendsRows:        target.Format == "row",
		HasOldValues:     target.HasOldValues,
		SkipsInitialLoad: skipsInitialLoad(target),
		NeedsAvroNames:   pipelinefile.UsesRegistry(target),
	}
	spec.DiscardsInitialLoad = spec.SkipsInitialLoad && in.Polls()

	if url, err := pipelinefile.ParseURL(in.File.Source.URL); err == nil && url.Host != "" {
		spec.Database = url.Database()
	}
	if pipelinefile.HasFollower(target) {
		spec.Follower = pipelinefile.ConnectorName(in.File.Name, pipelinefile.FollowerName(name))
	}
	if len(target.Connector) > 0 {
		spec.Topic = cmp.Or(target.Topic, "{table}")
	}
	return spec
}

// splitConfig returns the user's settings for the writer of a target's events, and those for its follower.
func splitConfig(t api.PipelineTarget) (writer, follower map[string]string) {
	writer, follower = map[string]string{}, map[string]string{}
	for key, value := range t.Config {
		if pipelinefile.HasFollower(t) && !strings.HasPrefix(key, "events.") {
			follower[key] = value
		} else {
			writer[key] = value
		}
	}
	maps.Copy(follower, t.Connector)
	return writer, follower
}

func (in Input) compileEventWriter(part *features.Part) (map[string]string, error) {
	name, target, path, writer := part.Name, part.Target, part.Path, *part
	if pipelinefile.HasFollower(target) {
		writer.Endpoint = features.FindEndpoint(pipelinefile.KafkaURL, "sink", in.Classes)
	}
	config, err := in.fill(&writer)
	if err != nil {
		return nil, fmt.Errorf("%s.url: %w", path, err)
	}
	if writer.URL.Host == "" {
		delete(config, eventspec.ServersKey)
	}

	fixed := in.commonSettings(name, writer.Class)
	maps.Copy(fixed, map[string]string{
		"topics":                     "",
		"topics.regex":               streamformat.TopicPattern(Prefix(in.File.Name, in.ID)),
		"consumer.override.group.id": "",
		eventspec.Key:                in.eventSpecOf(name).String(),
		TargetKey:                    name,
		TablesKey:                    strings.Join(target.Tables, ","),
	})
	in.addWaitingRules(fixed, &writer)

	for _, key := range []string{"key.converter", "value.converter"} {
		switch fixed[key] = jsonConverter; {
		case target.Encoding == "avro":
			fixed[key] = "io.confluent.connect.avro.AvroConverter"
		case target.Encoding == "protobuf":
			fixed[key] = "io.confluent.connect.protobuf.ProtobufConverter"
		case target.Encoding == "plain_json", pipelinefile.IsWebhook(target):
			config[key+".schemas.enable"], config[key+".decimal.format"] = "false", "NUMERIC"
		}
		fixed[key+".schema.registry.url"] = target.SchemaRegistry
	}

	given, _ := splitConfig(target)
	return merge(path+".config", config, given, fixed)
}

func (in Input) compileFollower(sink *features.Part) (map[string]string, error) {
	const rename = "penstockTopic" // the transform that takes the prefix off the queues' names

	target, path, spec := sink.Target, sink.Path, in.eventSpecOf(sink.Name)
	_, given := splitConfig(target)
	queues := regexp.QuoteMeta(spec.QueuePrefix())
	fixed := map[string]string{
		"name":                       spec.Follower,
		"topics":                     "",
		"topics.regex":               queues + ".*",
		"key.converter":              jsonConverter,
		"value.converter":            jsonConverter,
		"consumer.override.group.id": "",
		runtime.OwnerKey:             "",
		streamspec.EnabledKey:        "",
		eventspec.FollowerKey:        "true",
		streamspec.HidingKey:         encodeHiding(in.hiding()),

		"consumer.override.bootstrap.servers": "",

		"transforms":                            strings.TrimSuffix(rename+","+given["transforms"], ","),
		"transforms." + rename + ".type":        "org.apache.kafka.connect.transforms.RegexRouter",
		"transforms." + rename + ".regex":       queues + "(.*)",
		"transforms." + rename + ".replacement": "$1",
	}
	delete(given, "transforms")
	if target.Tasks > 0 {
		fixed["tasks.max"] = strconv.Itoa(target.Tasks)
	}
	if !pipelinefile.IsWebhook(target) {
		return merge(path+".connector", map[string]string{}, given, fixed)
	}

	config, err := in.fill(sink)
	if err != nil {
		return nil, fmt.Errorf("%s.url: %w", path, err)
	}
	fixed["connector.class"], fixed["errors.tolerance"] = sink.Class.Name, ""
	fixed["key.converter"], fixed["value.converter"] = byteConverter, byteConverter
	fixed[eventspec.WebhookURLKey] = target.URL[len(pipelinefile.WebhookPrefix):] // with its escapes
	fixed[eventspec.WebhookSecretKey] = target.Secret
	return merge(path+".config", config, given, fixed)
}

// withoutFollowers returns the configurations of the connectors that write or read table streams.
func withoutFollowers(configs map[string]map[string]string) map[string]map[string]string {
	configs = maps.Clone(configs)
	maps.DeleteFunc(configs, func(_ string, config map[string]string) bool { return config[eventspec.FollowerKey] != "" })
	return configs
}
