package topic

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
)

// Type is the type of a setting's value, with the number that it has in DescribeConfigs (KIP-569).
type Type int8

// The types of settings.
const (
	Boolean Type = 1
	String  Type = 2
	Int     Type = 3
	Long    Type = 5
	Double  Type = 6
	List    Type = 7
)

// Key describes one setting of topics. Names and types are those of Kafka; some defaults differ.
type Key struct {
	Name      string
	Type      Type
	Default   string
	BrokerKey string // the broker's setting that gives the default of all topics; empty if there is none
	Doc       string

	min, max float64  // the smallest and the largest number allowed
	allowed  []string // the values of a String, or the items of a List; if it is empty, they may be anything
}

// IsOnlyStored reports whether this broker accepts a setting without acting on it.
func IsOnlyStored(name string) bool {
	key := LookupKey(name)
	return key != nil && strings.HasPrefix(key.Doc, "Kept for other brokers")
}

// CheckSetting returns an error that wraps kerr.InvalidConfig if there is no such setting, or if it can't have the
// value.
func CheckSetting(name, value string) error {
	key := LookupKey(name)
	if key == nil {
		return fmt.Errorf("unknown topic setting %q: %w", name, kerr.InvalidConfig)
	}
	return key.Check(value)
}

// These bound the value of a setting, which stays in memory for as long as the topic exists.
const (
	maxListLength  = 32 << 10
	maxOtherLength = 64 // a number may begin with any number of zeros
)

// Check returns an error that wraps kerr.InvalidConfig if the setting can't have the value.
func (k *Key) Check(value string) error {
	limit := maxOtherLength
	if k.Type == List {
		limit = maxListLength
	}
	if len(value) > limit {
		return fmt.Errorf("setting %s has a value of %d bytes, the limit is %d: %w",
			k.Name, len(value), limit, kerr.InvalidConfig)
	}
	if !k.accepts(value) {
		return fmt.Errorf("setting %s=%.250q: want %s: %w", k.Name, value, k.want(), kerr.InvalidConfig)
	}
	return nil
}

func (k *Key) accepts(value string) bool {
	switch k.Type {
	case Boolean:
		return value == "true" || value == "false"

	case Int, Long:
		bits := 64
		if k.Type == Int {
			bits = 32
		}
		n, err := strconv.ParseInt(value, 10, bits)
		return err == nil && float64(n) >= k.min && float64(n) <= k.max

	case Double:
		n, err := strconv.ParseFloat(value, 64)
		return err == nil && n >= k.min && n <= k.max

	case String:
		return len(k.allowed) == 0 || slices.Contains(k.allowed, value)

	case List:
		if len(k.allowed) == 0 {
			return true
		}
		for item := range strings.SplitSeq(value, ",") {
			if !slices.Contains(k.allowed, strings.TrimSpace(item)) {
				return false
			}
		}
	}
	return true
}

// want returns what values the setting can have, for error messages.
func (k *Key) want() string {
	switch k.Type {
	case Boolean:
		return "true or false"
	case Int, Long:
		return fmt.Sprintf("a whole number from %.0f to %s", k.min, k.maxString())
	case Double:
		return fmt.Sprintf("a number from %g to %g", k.min, k.max)
	case List:
		return "a list of " + strings.Join(k.allowed, ", ")
	default:
		return "one of " + strings.Join(k.allowed, ", ")
	}
}

// maxString returns the largest number that the setting can have. As a float, math.MaxInt64 is not exact.
func (k *Key) maxString() string {
	if k.max >= math.MaxInt64 {
		return strconv.Itoa(math.MaxInt64)
	}
	return strconv.FormatFloat(k.max, 'f', -1, 64)
}

// Setting is one setting of a topic, as DescribeConfigs shows it.
type Setting struct {
	Key    *Key // nil if this version does not know the name
	Name   string
	Value  string
	Source SettingSource
}

// SettingSource is where the value of a setting comes from.
type SettingSource int

// The sources of settings.
const (
	BuiltInDefault SettingSource = iota
	SetOnBroker                  // Key.BrokerKey is set in the broker's configuration
	SetOnTopic
)

// DescribeSettings returns all settings of a topic, with defaults for those that are not in own, the topic's own
// settings. First come those in Keys, in the same order, then those that this version does not know.
func (r *Registry) DescribeSettings(own map[string]string) []Setting {
	settings := make([]Setting, 0, len(Keys))
	for i := range Keys {
		key := &Keys[i]
		s := Setting{Key: key, Name: key.Name, Source: SetOnTopic}
		var isOwn bool
		if s.Value, isOwn = own[key.Name]; !isOwn {
			s.Value, s.Source = r.defaults.Get(key)
		}
		settings = append(settings, s)
	}

	for name, value := range own {
		if LookupKey(name) == nil {
			settings = append(settings, Setting{Name: name, Value: value, Source: SetOnTopic})
		}
	}
	return settings
}

// DefaultValue returns the value that a setting has on topics that don't set it.
func (r *Registry) DefaultValue(k *Key) string {
	value, _ := r.defaults.Get(k)
	return value
}
