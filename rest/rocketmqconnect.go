package rest

import (
	"context"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/gin-gonic/gin"

	"github.com/penstockio/penstock/rest/api"
)

// RocketMQ Connect creates a connector by POST /connectors/{name} with a flat configuration. That call translates the generic keys
// of its runtime, and is then the same as POST /connectors. So the stored configuration has only the keys of Kafka Connect.

const rocketMQPackage = "org.apache.rocketmq.connect."

// rocketMQKeys has our keys by those of RocketMQ Connect. An empty one has no meaning here.
var rocketMQKeys = map[string]string{
	"max.tasks":          "tasks.max",
	"connect.topicnames": "topics",
	"task.group.id":      "consumer.override.group.id",

	"errors.deadletterqueue.context.properties.enable": "errors.deadletterqueue.context.headers.enable",
	"errors.deadletterqueue.read.queue.nums":           "",
	"errors.deadletterqueue.write.queue.nums":          "",

	"ordering.msg.enable": "", // records with the same key always keep their order
	"update.timestamp":    "",
}

var rocketMQConverters = map[string]string{
	"JsonConverter":      "org.apache.kafka.connect.json.JsonConverter",
	"StringConverter":    "org.apache.kafka.connect.storage.StringConverter",
	"ByteArrayConverter": "org.apache.kafka.connect.converters.ByteArrayConverter",
}

// flatCreateRequest returns the request that a call with a flat configuration stands for.
func (s connectorServices) flatCreateRequest(c *gin.Context, given api.Config) (api.CreateRequest, error) {
	request := api.CreateRequest{Name: pathParam(c, "name"), Config: api.Config{}}
	for _, key := range slices.Sorted(maps.Keys(given)) {
		value, err := fromRocketMQValue(key, given[key])
		if err != nil {
			return request, err
		}

		ours, isOfRocketMQ := rocketMQKeys[key]
		if key == "connect.topicname" {
			ours = s.topicKeyOf(c.Request.Context(), given["connector.class"])
		} else if !isOfRocketMQ {
			ours = key
		}
		if other, isSet := given[ours]; isSet && ours != key && other != value {
			return request, api.Errorf(http.StatusBadRequest, "%s and %s mean the same, but differ: remove one", key, ours)
		}
		if ours != "" {
			request.Config[ours] = value
		}
	}

	if config := request.Config; config[routedTopicKey] != "" && given[routedTopicKey] == "" {
		config["transforms"] = strings.TrimPrefix(config["transforms"]+",topicname", ",")
		config["transforms.topicname.type"] = "org.apache.kafka.connect.transforms.RegexRouter"
		config["transforms.topicname.regex"] = ".+"
	}
	return request, nil
}

// routedTopicKey names the topic for all records of a source that has no setting for that.
const routedTopicKey = "transforms.topicname.replacement"

// topicKeyOf returns the key that names the one topic of a class.
func (s connectorServices) topicKeyOf(ctx context.Context, class string) string {
	keys, _ := s.worker.PluginConfig(ctx, class, "") // the worker refuses an unknown class later
	for _, name := range []string{"topic", "kafka.topic", "topics"} {
		if slices.ContainsFunc(keys, func(key api.ConfigKey) bool { return key.Name == name }) {
			return name
		}
	}
	return routedTopicKey
}

func fromRocketMQValue(key, value string) (string, error) {
	switch {
	case key == "connect.topicnames":
		return strings.Join(strings.Fields(strings.ReplaceAll(value, ";", " ")), ","), nil
	case key == "errors.tolerance":
		return strings.ToLower(value), nil
	case !strings.HasPrefix(value, rocketMQPackage):
		return value, nil
	}

	if converter := rocketMQConverters[value[strings.LastIndexByte(value, '.')+1:]]; converter != "" {
		return converter, nil
	}
	return "", api.Errorf(http.StatusBadRequest, "%.100s: the Java classes of RocketMQ Connect, such as %.200s, do not run here. "+
		"Choose a class from GET /connector-plugins?connectorsOnly=false", key, value)
}

func (h connectorHandlers) createFlatConnector(c *gin.Context) (response, error) {
	var config api.Config
	if err := decodeBody(c, &config); err != nil {
		return response{}, err
	}
	request, err := h.services.flatCreateRequest(c, config)
	if err != nil {
		return response{}, err
	}
	return h.create(c, request)
}

// mayCreateFlat notes the configuration as the caller has written it.
func mayCreateFlat(g *guardedCall) error {
	request := api.CreateRequest{Name: pathParam(g.c, "name")}
	if err := g.decode(&request.Config); err != nil {
		return err
	}
	return g.requireToCreate(request)
}
