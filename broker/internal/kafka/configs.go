package kafka

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/penstockio/penstock/broker/sharegroup"
	"github.com/penstockio/penstock/broker/topic"
	"github.com/penstockio/penstock/internal/access"
)

// Three kinds of resources have settings: topics, share groups and this broker. Those of the broker can't be changed.

// configResource identifies something that has settings.
type configResource struct {
	resourceType kmsg.ConfigResourceType
	name         string
}

// isThisBroker reports whether a resource name means this broker. An empty name means the defaults of all brokers, and
// there is only this one.
func (s *Server) isThisBroker(name string) bool {
	return name == "" || strings.TrimSpace(name) == strconv.Itoa(int(s.config.NodeID))
}

func (s *Server) describeConfigs(r *request, req *kmsg.DescribeConfigsRequest, resp *kmsg.DescribeConfigsResponse) {
	req.Resources = distinctBy(req.Resources, func(resource *kmsg.DescribeConfigsRequestResource) configResource {
		name := resource.ResourceName
		if resource.ResourceType == kmsg.ConfigResourceTypeBroker {
			name = strings.TrimSpace(name)
		}
		return configResource{resource.ResourceType, name}
	})
	if !r.reserveResponse(s.estimateConfigs(req)) {
		return // the response is not sent
	}

	resp.Resources = make([]kmsg.DescribeConfigsResponseResource, 0, len(req.Resources))
	for i := range req.Resources {
		reqResource := &req.Resources[i]
		respResource := kmsg.NewDescribeConfigsResponseResource()
		respResource.ResourceType = reqResource.ResourceType
		respResource.ResourceName = reqResource.ResourceName
		respResource.Configs = []kmsg.DescribeConfigsResponseResourceConfig{}

		configs, err := s.describeResource(r, reqResource)
		respResource.ErrorCode, respResource.ErrorMessage = errorCode(err), errorMessage(err)
		for _, config := range configs {
			if len(reqResource.ConfigNames) == 0 || slices.Contains(reqResource.ConfigNames, config.Name) {
				respResource.Configs = append(respResource.Configs, config)
			}
		}
		resp.Resources = append(resp.Resources, respResource)
	}
}

// estimateConfigs returns how much memory the response to a DescribeConfigs takes.
func (s *Server) estimateConfigs(req *kmsg.DescribeConfigsRequest) int64 {
	perConfig := int64(configBytes)
	if req.IncludeDocumentation || req.IncludeSynonyms {
		perConfig = configWithDetailsBytes
	}

	var total int64
	for i := range req.Resources {
		switch resource := &req.Resources[i]; resource.ResourceType {
		case kmsg.ConfigResourceTypeTopic:
			t := s.topics.Get(resource.ResourceName)
			if t == nil {
				continue
			}
			const generationBytes = 200 // of topic.Queues: formatted, joined and encoded
			total += perConfig*int64(len(topic.Keys)) + generationBytes*int64(len(t.PartitionRanges))
			for _, value := range t.Settings {
				total += 3 * int64(len(value)) // in the response, among the synonyms, and encoded
			}
		case kmsg.ConfigResourceTypeGroupConfig:
			total += perConfig * int64(len(sharegroup.Keys))
		case kmsg.ConfigResourceTypeBroker:
			if s.isThisBroker(resource.ResourceName) {
				total += perConfig * int64(len(s.config.BrokerSettings))
			}
		}
	}
	return total
}

// describeResource returns the settings of a resource.
func (s *Server) describeResource(
	r *request, resource *kmsg.DescribeConfigsRequestResource,
) ([]kmsg.DescribeConfigsResponseResourceConfig, error) {
	req := r.body.(*kmsg.DescribeConfigsRequest)
	name := resource.ResourceName
	switch resource.ResourceType {
	case kmsg.ConfigResourceTypeTopic:
		if !r.isAllowed(access.DescribeConfigs, access.Topic, name) {
			return nil, fmt.Errorf("describing topic %.250q: %w", name, kerr.TopicAuthorizationFailed)
		}
		t := s.topics.Get(name)
		if t == nil {
			return nil, fmt.Errorf("describing topic %.250q: %w", name, kerr.UnknownTopicOrPartition)
		}
		configs := s.describeTopicSettings(req, t)
		if slices.Contains(resource.ConfigNames, topic.Queues) { // only then, since tools copy and compare settings
			configs = append(configs, describeQueues(t))
		}
		return configs, nil

	case kmsg.ConfigResourceTypeBroker:
		if !r.isAllowedOnCluster(access.DescribeConfigs) {
			return nil, fmt.Errorf("describing broker %.250q: %w", name, kerr.ClusterAuthorizationFailed)
		}
		if !s.isThisBroker(name) {
			return nil, fmt.Errorf("describing broker %.250q: this is broker %d: %w",
				name, s.config.NodeID, kerr.InvalidRequest)
		}
		return s.describeBrokerSettings(req), nil

	case kmsg.ConfigResourceTypeGroupConfig:
		if err := s.checkGroup(r, access.DescribeConfigs, name); err != nil {
			return nil, err
		}
		return s.describeGroupSettings(req, name), nil

	case kmsg.ConfigResourceTypeBrokerLogger, kmsg.ConfigResourceTypeClientMetrics:
		return nil, nil // they exist in Kafka, and have no settings here
	}
	return nil, fmt.Errorf("resources of type %d have no settings: %w", resource.ResourceType, kerr.InvalidRequest)
}

func (s *Server) describeTopicSettings(
	req *kmsg.DescribeConfigsRequest, t *topic.Topic,
) []kmsg.DescribeConfigsResponseResourceConfig {
	var configs []kmsg.DescribeConfigsResponseResourceConfig
	for _, setting := range s.topics.DescribeSettings(t.Settings) {
		config := kmsg.NewDescribeConfigsResponseResourceConfig()
		config.Name, config.Value = setting.Name, &setting.Value
		config.Source = sourceOf(setting)
		config.ConfigType = kmsg.ConfigTypeString
		config.ConfigSynonyms = []kmsg.DescribeConfigsResponseResourceConfigConfigSynonym{}

		if setting.Key != nil {
			config.ConfigType = kmsg.ConfigType(setting.Key.Type)
			if req.IncludeDocumentation {
				config.Documentation = &setting.Key.Doc
			}
			if req.IncludeSynonyms {
				config.ConfigSynonyms = s.synonyms(setting)
			}
		}

		configs = append(configs, config)
	}

	return configs
}

// describeQueues returns which queues hold the partitions of a topic, as a setting that can't be changed.
func describeQueues(t *topic.Topic) kmsg.DescribeConfigsResponseResourceConfig {
	config := kmsg.NewDescribeConfigsResponseResourceConfig()
	config.Name, config.Value = topic.Queues, new(t.FormatQueues())
	config.ReadOnly = true
	config.Source = kmsg.ConfigSourceDefaultConfig
	config.ConfigType = kmsg.ConfigTypeList
	config.ConfigSynonyms = []kmsg.DescribeConfigsResponseResourceConfigConfigSynonym{}
	return config
}

// sourceOf returns where the value of a topic's setting comes from. It must be one of Kafka's sources, because Java
// clients fail on others.
func sourceOf(setting topic.Setting) kmsg.ConfigSource {
	switch setting.Source {
	case topic.SetOnTopic:
		return kmsg.ConfigSourceDynamicTopicConfig
	case topic.SetOnBroker:
		return kmsg.ConfigSourceStaticBrokerConfig
	}
	return kmsg.ConfigSourceDefaultConfig
}

// synonyms returns the values that the different sources have for a topic's setting. The first one is in effect.
func (s *Server) synonyms(setting topic.Setting) []kmsg.DescribeConfigsResponseResourceConfigConfigSynonym {
	var synonyms []kmsg.DescribeConfigsResponseResourceConfigConfigSynonym
	add := func(name, value string, source kmsg.ConfigSource) {
		synonym := kmsg.NewDescribeConfigsResponseResourceConfigConfigSynonym()
		synonym.Name, synonym.Value, synonym.Source = name, &value, source
		synonyms = append(synonyms, synonym)
	}

	if setting.Source == topic.SetOnTopic {
		add(setting.Name, setting.Value, kmsg.ConfigSourceDynamicTopicConfig)
	}
	brokerName := cmp.Or(setting.Key.BrokerKey, setting.Name)
	if value := s.topics.DefaultValue(setting.Key); value != setting.Key.Default {
		add(brokerName, value, kmsg.ConfigSourceStaticBrokerConfig)
	}
	add(brokerName, setting.Key.Default, kmsg.ConfigSourceDefaultConfig)
	return synonyms
}

func (s *Server) describeGroupSettings(
	req *kmsg.DescribeConfigsRequest, groupID string,
) []kmsg.DescribeConfigsResponseResourceConfig {
	var configs []kmsg.DescribeConfigsResponseResourceConfig
	for _, setting := range s.shareGroups.Settings(groupID) {
		config := kmsg.NewDescribeConfigsResponseResourceConfig()
		config.Name, config.Value = setting.Name, &setting.Value
		config.Source = sourceOf(topic.Setting{Source: setting.Source})
		if setting.Source == topic.SetOnTopic {
			config.Source = kmsg.ConfigSourceGroupConfig
		}

		config.ConfigType = kmsg.ConfigType(setting.Type)
		config.ConfigSynonyms = []kmsg.DescribeConfigsResponseResourceConfigConfigSynonym{}
		if req.IncludeDocumentation {
			config.Documentation = &setting.Doc
		}

		configs = append(configs, config)
	}

	if lanes := s.shareGroups.Lanes(groupID); len(lanes) > 0 {
		config := kmsg.NewDescribeConfigsResponseResourceConfig()
		config.Name, config.Value, config.ReadOnly = lanesSetting, new(describeLanes(lanes)), true
		config.Source, config.ConfigType = kmsg.ConfigSourceDefaultConfig, kmsg.ConfigTypeString
		config.ConfigSynonyms = []kmsg.DescribeConfigsResponseResourceConfigConfigSynonym{}
		configs = append(configs, config)
	}
	return configs
}

func (s *Server) describeBrokerSettings(
	req *kmsg.DescribeConfigsRequest,
) []kmsg.DescribeConfigsResponseResourceConfig {
	var configs []kmsg.DescribeConfigsResponseResourceConfig
	for _, setting := range s.config.BrokerSettings {
		config := kmsg.NewDescribeConfigsResponseResourceConfig()
		config.Name, config.Value = setting.Name, &setting.Value
		config.ReadOnly = true

		config.Source = kmsg.ConfigSourceDefaultConfig
		if setting.IsSet {
			config.Source = kmsg.ConfigSourceStaticBrokerConfig
		}

		config.ConfigType = kmsg.ConfigType(setting.Type)
		config.ConfigSynonyms = []kmsg.DescribeConfigsResponseResourceConfigConfigSynonym{}
		if req.IncludeDocumentation {
			config.Documentation = &setting.Documentation
		}

		configs = append(configs, config)
	}

	return configs
}

// alterConfigs replaces the settings of topics and groups: those that are not in the request get their defaults again.
func (s *Server) alterConfigs(r *request, req *kmsg.AlterConfigsRequest, resp *kmsg.AlterConfigsResponse) {
	resp.Resources = make([]kmsg.AlterConfigsResponseResource, 0, len(req.Resources))

	alteration := s.newAlteration(r, req.ValidateOnly)
	for i := range req.Resources {
		reqResource := &req.Resources[i]
		err := alteration.alter(reqResource.ResourceType, reqResource.ResourceName, func(settings map[string]string) error {
			clear(settings)
			for _, config := range reqResource.Configs {
				if config.Value == nil {
					return fmt.Errorf("setting %.250q is null: %w", config.Name, kerr.InvalidRequest)
				}
				settings[config.Name] = *config.Value
			}
			return nil
		})

		respResource := kmsg.NewAlterConfigsResponseResource()
		respResource.ResourceType = reqResource.ResourceType
		respResource.ResourceName = reqResource.ResourceName
		respResource.ErrorCode, respResource.ErrorMessage = errorCode(err), errorMessage(err)
		resp.Resources = append(resp.Resources, respResource)
	}
}

// incrementalAlterConfigs changes single settings of topics and groups (KIP-339).
func (s *Server) incrementalAlterConfigs(
	r *request, req *kmsg.IncrementalAlterConfigsRequest, resp *kmsg.IncrementalAlterConfigsResponse,
) {
	resp.Resources = make([]kmsg.IncrementalAlterConfigsResponseResource, 0, len(req.Resources))

	alteration := s.newAlteration(r, req.ValidateOnly)
	for i := range req.Resources {
		reqResource := &req.Resources[i]
		err := alteration.alter(reqResource.ResourceType, reqResource.ResourceName, func(settings map[string]string) error {
			return s.changeSettings(settings, reqResource.Configs)
		})

		respResource := kmsg.NewIncrementalAlterConfigsResponseResource()
		respResource.ResourceType = reqResource.ResourceType
		respResource.ResourceName = reqResource.ResourceName
		respResource.ErrorCode, respResource.ErrorMessage = errorCode(err), errorMessage(err)
		resp.Resources = append(resp.Resources, respResource)
	}
}

// changeSettings applies changes to the settings that a topic has itself, without defaults.
func (s *Server) changeSettings(
	settings map[string]string, changes []kmsg.IncrementalAlterConfigsRequestResourceConfig,
) error {
	seen := map[string]bool{}
	for _, change := range changes {
		name := change.Name
		if seen[name] {
			return fmt.Errorf("setting %.250q is named twice: %w", name, kerr.InvalidRequest)
		}
		seen[name] = true

		if change.Op == kmsg.IncrementalAlterConfigOpDelete {
			delete(settings, name) // as in Kafka, the name may also be one that does not exist
			continue
		}
		if change.Value == nil {
			return fmt.Errorf("setting %.250q is null: %w", name, kerr.InvalidRequest)
		}
		if change.Op == kmsg.IncrementalAlterConfigOpSet {
			settings[name] = *change.Value
			continue
		}

		var changeList func(list, items string) string
		switch change.Op {
		case kmsg.IncrementalAlterConfigOpAppend:
			changeList = appendToList
		case kmsg.IncrementalAlterConfigOpSubtract:
			changeList = subtractFromList
		default:
			return fmt.Errorf("setting %.250q: there is no operation %d: %w", name, change.Op, kerr.InvalidRequest)
		}
		key := topic.LookupKey(name)
		if key == nil || key.Type != topic.List {
			return fmt.Errorf("setting %.250q is no list, so nothing can be appended or subtracted: %w",
				name, kerr.InvalidConfig)
		}
		list, isSet := settings[name]
		if !isSet {
			list = s.topics.DefaultValue(key)
		}
		settings[name] = changeList(list, *change.Value)
	}
	return nil
}

// appendToList adds items to a comma-separated list, except those that it has already.
func appendToList(list, items string) string {
	return strings.Join(distinct(append(splitList(list), splitList(items)...)), ",")
}

// subtractFromList removes items from a comma-separated list.
func subtractFromList(list, items string) string {
	removed := setOf(splitList(items))
	kept := slices.DeleteFunc(splitList(list), func(item string) bool { return removed[item] })
	return strings.Join(kept, ",")
}

func splitList(list string) []string {
	var items []string
	for item := range strings.SplitSeq(list, ",") {
		if item = strings.TrimSpace(item); item != "" {
			items = append(items, item)
		}
	}
	return items
}

// alteration is a request that changes settings. As in Kafka, it may name each resource only once.
type alteration struct {
	server       *Server
	request      *request
	validateOnly bool
	altered      map[configResource]bool
}

func (s *Server) newAlteration(r *request, validateOnly bool) *alteration {
	return &alteration{server: s, request: r, validateOnly: validateOnly, altered: map[configResource]bool{}}
}

// alter changes the settings of a resource. It calls change with the settings that a topic or a group has itself,
// without defaults, and stores the result. The settings of the broker can't be changed.
func (a *alteration) alter(
	resourceType kmsg.ConfigResourceType, name string, change func(settings map[string]string) error,
) error {
	r := a.request
	resource := configResource{resourceType, name}
	if a.altered[resource] {
		return fmt.Errorf("%.250q is named twice in one request: %w", name, kerr.InvalidRequest)
	}
	a.altered[resource] = true

	switch resourceType {
	case kmsg.ConfigResourceTypeTopic:
		if !r.isAllowed(access.AlterConfigs, access.Topic, name) {
			return fmt.Errorf("changing settings of topic %.250q: %w", name, kerr.TopicAuthorizationFailed)
		}
		return a.alterTopic(name, change)

	case kmsg.ConfigResourceTypeGroupConfig:
		if err := a.server.checkGroup(r, access.AlterConfigs, name); err != nil {
			return err
		}
		return a.alterGroup(name, change)

	case kmsg.ConfigResourceTypeBroker:
		if !r.isAllowedOnCluster(access.AlterConfigs) {
			return fmt.Errorf("changing settings of the broker: %w", kerr.ClusterAuthorizationFailed)
		}
		return fmt.Errorf("the broker's settings are read at start: change them in its configuration and restart it: %w",
			kerr.InvalidConfig)
	}
	return fmt.Errorf("resources of type %d have no settings: %w", resourceType, kerr.InvalidRequest)
}

func (a *alteration) alterTopic(name string, change func(map[string]string) error) error {
	s, r := a.server, a.request
	r.turn.end()
	end, err := s.awaitChangeTurn(r.ctx, r)
	if err != nil {
		return err
	}
	defer end()

	ctx := s.limitPartitions(r.ctx, r)
	return a.audit("topic", name, change, func(audited func(map[string]string) error) error {
		return s.topics.AlterSettings(ctx, name, topic.Mode(a.validateOnly), audited)
	})
}

func (a *alteration) alterGroup(id string, change func(map[string]string) error) error {
	a.request.turn.end()
	return a.audit("group", id, change, func(audited func(map[string]string) error) error {
		return a.server.shareGroups.AlterSettings(id, a.request.session.limitedUser(), topic.Mode(a.validateOnly), audited)
	})
}

// audit calls alter with a function that does what change does, and then writes that into the audit log.
func (a *alteration) audit(
	kind, name string, change func(map[string]string) error, alter func(func(map[string]string) error) error,
) error {
	session, isAudited := a.request.session, false
	err := alter(func(settings map[string]string) error {
		before := maps.Clone(settings)
		if err := change(settings); err != nil || a.validateOnly || maps.Equal(before, settings) {
			return err
		}
		err := session.RecordChange("alter-configs", kind+":"+name, before, settings)
		isAudited = err == nil
		return err
	})

	switch {
	case isAudited && err != nil:
		session.RecordFailure("alter-configs", kind+":"+name, err.Error())
	case isAudited:
		a.server.log.Info(kind+" settings changed", kind, name, "client", session.clientID)
	}
	return err
}

// listConfigResources returns the names of the resources that have settings (KIP-1142).
func (s *Server) listConfigResources(r *request, req *kmsg.ListConfigResourcesRequest, resp *kmsg.ListConfigResourcesResponse) {
	resp.ConfigResources = []kmsg.ListConfigResourcesResponseConfigResource{}
	if !r.isAllowedOnCluster(access.DescribeConfigs) {
		resp.ErrorCode = kerr.ClusterAuthorizationFailed.Code
		return
	}

	types := distinct(req.ResourceTypes)
	if req.Version == 0 { // this version lists only client metrics
		types = []int8{int8(kmsg.ConfigResourceTypeClientMetrics)}
	} else if len(types) == 0 {
		types = []int8{
			int8(kmsg.ConfigResourceTypeTopic), int8(kmsg.ConfigResourceTypeBroker), int8(kmsg.ConfigResourceTypeGroupConfig),
		}
	}
	for _, resourceType := range types {
		names, err := s.configResourceNames(r, kmsg.ConfigResourceType(resourceType))
		if err != nil {
			resp.ErrorCode = errorCode(err)
			resp.ConfigResources = []kmsg.ListConfigResourcesResponseConfigResource{}
			return
		}
		for _, name := range names {
			resource := kmsg.NewListConfigResourcesResponseConfigResource()
			resource.Type, resource.Name = resourceType, name
			resp.ConfigResources = append(resp.ConfigResources, resource)
		}
	}
}

// configResourceNames returns the names of all resources of a type. In Kafka, classic groups and client metrics have
// settings, too. Here they have none, so it returns no names for them.
func (s *Server) configResourceNames(r *request, resourceType kmsg.ConfigResourceType) ([]string, error) {
	switch resourceType {
	case kmsg.ConfigResourceTypeTopic:
		topics := s.topics.All()
		if !r.reserveResponse(int64(len(topics)) * listedNameBytes) {
			return nil, nil // it is not sent
		}
		names := make([]string, len(topics))
		for i, t := range topics {
			names[i] = t.Name
		}
		return names, nil

	case kmsg.ConfigResourceTypeBroker, kmsg.ConfigResourceTypeBrokerLogger:
		return []string{strconv.Itoa(int(s.config.NodeID))}, nil
	case kmsg.ConfigResourceTypeGroupConfig:
		return s.shareGroups.ListWithSettings(), nil
	case kmsg.ConfigResourceTypeClientMetrics:
		return nil, nil
	}
	return nil, kerr.UnsupportedVersion
}
