package wire

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/plugin/connectpb"
)

// EncodeDescription returns the message that describes a connector.
func EncodeDescription(d *connectapi.Definition) *connectpb.Description {
	m := &connectpb.Description{
		Protocol:              connectpb.ProtocolVersion,
		PipelineProtocol:      connectpb.PipelineProtocolVersion,
		Name:                  d.Name,
		Version:               d.Version,
		Doc:                   d.Doc,
		Aliases:               d.Aliases,
		Kind:                  connectpb.Description_SOURCE,
		TransactionBoundaries: d.TransactionBoundaries,
		CleansUp:              d.Delete != nil,
	}
	if d.OpenSink != nil {
		m.Kind = connectpb.Description_SINK
	}

	if d.Capabilities != nil {
		encoded, _ := json.Marshal(d.Capabilities) // it has only texts and booleans
		m.Capabilities = string(encoded)
	}

	for i := range d.Config.Keys() {
		m.Config = append(m.Config, encodeKey(&d.Config.Keys()[i]))
	}
	for _, metric := range d.Metrics {
		kind := connectpb.Metric_GAUGE
		if metric.Counter {
			kind = connectpb.Metric_COUNTER
		}
		m.Metrics = append(m.Metrics, &connectpb.Metric{
			Name: metric.Name,
			Kind: kind,
			Unit: metric.Unit,
			Help: metric.Help,
		})
	}
	for _, key := range d.OtherKeys {
		m.OtherKeys = append(m.OtherKeys, &connectpb.OtherKey{
			Pattern: key.Pattern,
			Refused: key.Refused,
			Ignored: key.Ignored,
			Affects: string(key.Affects),
		})
	}
	return m
}

// DecodeInfo returns what a description says about a connector, except for its configuration keys and its capabilities.
func DecodeInfo(m *connectpb.Description) connectapi.Info {
	info := connectapi.Info{
		Name:    m.Name,
		Version: m.Version,
		Doc:     m.Doc,
		Aliases: m.Aliases,
	}

	for _, metric := range m.Metrics {
		info.Metrics = append(info.Metrics, connectapi.Metric{
			Name:    metric.Name,
			Unit:    metric.Unit,
			Help:    metric.Help,
			Counter: metric.Kind == connectpb.Metric_COUNTER,
		})
	}

	for _, key := range m.OtherKeys {
		info.OtherKeys = append(info.OtherKeys, connectapi.OtherKey{
			Pattern: key.Pattern,
			Refused: key.Refused,
			Ignored: key.Ignored,
			Affects: connectapi.Effect(key.Affects),
		})
	}

	return info
}

// maxCapabilitiesBytes bounds the work of applying the capabilities of a connector to a configuration.
const maxCapabilitiesBytes = 32 << 10

// DecodeCapabilities returns the capabilities in a description, or nil if it declares none.
func DecodeCapabilities(m *connectpb.Description) (*connectapi.Capabilities, error) {
	if m.Capabilities == "" {
		return nil, nil
	}
	if n := len(m.Capabilities); n > maxCapabilitiesBytes {
		return nil, fmt.Errorf("its capabilities have %d bytes, where at most %d are allowed", n, maxCapabilitiesBytes)
	}

	capabilities := &connectapi.Capabilities{}
	if err := json.Unmarshal([]byte(m.Capabilities), capabilities); err != nil {
		return nil, fmt.Errorf("decoding its capabilities: %w", err)
	}
	if err := capabilities.Check(); err != nil {
		return nil, fmt.Errorf("checking its capabilities: %w", err)
	}
	return capabilities, nil
}

func encodeKey(k *connectapi.ConfigKey) *connectpb.Key {
	return &connectpb.Key{
		Name:        k.Name,
		Type:        connectpb.Key_Type(k.Type),
		Required:    k.Required,
		Default:     k.Default,
		Importance:  connectpb.Key_Importance(k.Importance),
		Doc:         k.Doc,
		Group:       k.Group,
		Order:       int32(k.Order),
		Width:       int32(k.Width),
		Display:     k.Display,
		Dependents:  k.Dependents,
		OneOf:       k.OneOf,
		Suggested:   k.Suggested,
		Min:         k.Min,
		Max:         k.Max,
		Internal:    k.Internal,
		Format:      k.Format,
		Example:     k.Example,
		SelectsData: k.SelectsData,
		OldName:     k.OldName,
		Affects:     string(k.Affects),
	}
}

// DecodeConfigDef returns the definition that consists of the given keys.
func DecodeConfigDef(keys []*connectpb.Key) (*connectapi.ConfigDef, error) {
	def, err := connectapi.NewConfigDef()
	if err != nil {
		return nil, err
	}

	for _, k := range keys {
		if k.Type < 0 || k.Type > connectpb.Key_PASSWORD {
			return nil, fmt.Errorf("key %s is of no known type: %d", k.Name, k.Type)
		}

		err := def.Define(connectapi.ConfigKey{
			Name:        k.Name,
			Type:        connectapi.ConfigType(k.Type),
			Required:    k.Required,
			Default:     k.Default,
			Importance:  connectapi.Importance(k.Importance),
			Doc:         k.Doc,
			Group:       k.Group,
			Order:       int(k.Order),
			Width:       connectapi.Width(k.Width),
			Display:     k.Display,
			Dependents:  k.Dependents,
			OneOf:       k.OneOf,
			Suggested:   k.Suggested,
			Min:         k.Min,
			Max:         k.Max,
			Internal:    k.Internal,
			Format:      k.Format,
			Example:     k.Example,
			SelectsData: k.SelectsData,
			OldName:     k.OldName,
			Affects:     connectapi.Effect(k.Affects),
		})
		if err != nil {
			return nil, err
		}
	}

	return def, nil
}

// EncodeFindings returns the messages of a validation's findings.
func EncodeFindings(findings []connectapi.Finding) []*connectpb.Finding {
	var messages []*connectpb.Finding
	for _, f := range findings {
		messages = append(messages, &connectpb.Finding{
			Key:         f.Key,
			Errors:      cutAll(f.Errors, maxText),
			Recommended: f.Recommended,
			Hidden:      f.Hidden,
			Warnings:    cutAll(f.Warnings, maxText),
			Unreachable: f.IsUnreachable,
		})
	}
	return messages
}

// DecodeFindings returns the findings of a validation. Long errors and warnings are cut.
func DecodeFindings(messages []*connectpb.Finding) []connectapi.Finding {
	var findings []connectapi.Finding
	for _, m := range messages {
		findings = append(findings, connectapi.Finding{
			Key:           m.Key,
			Errors:        cutAll(m.Errors, maxReceivedText),
			Recommended:   m.Recommended,
			Hidden:        m.Hidden,
			Warnings:      cutAll(m.Warnings, maxReceivedText),
			IsUnreachable: m.Unreachable,
		})
	}
	return findings
}

// cutAll returns the result of cut for each text.
func cutAll(texts []string, maxBytes int) []string {
	texts = slices.Clone(texts)
	for i := range texts {
		texts[i] = cut(texts[i], maxBytes)
	}
	return texts
}
