package topic

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/penstockio/penstock/broker/internal/store"
)

// Config has the settings of a topic that the broker acts on, with defaults filled in.
type Config struct {
	MaxMessageBytes      int
	LogAppendTime        bool
	TimestampAfterMaxMs  int64
	TimestampBeforeMaxMs int64

	// Compact and Delete are the two parts of cleanup.policy.
	Compact bool
	Delete  bool

	RetentionMs        int64
	RetentionBytes     int64
	MinCompactionLagMs int64
	MaxCompactionLagMs int64
	DeleteRetentionMs  int64
	MinDirtyRatio      float64

	// With RemoteStorage, records leave the disk for tiered storage by these limits. Negative ones are no limits.
	RemoteStorage       bool
	LocalRetentionMs    int64
	LocalRetentionBytes int64

	ReadPartitions  int32 // as it is set; the topic's record has the numbers that are in effect
	WritePartitions int32
	TransitGroups   []string // sorted; none: it is no transit topic

	RocketMQMessageType string
	RocketMQPermission  string
	IndexesKeys         bool
	IsTraced            bool

	LaneHeader string // empty: the topic has no lanes
}

// Defaults gives settings to topics that don't set them.
type Defaults struct {
	brokerSettings map[string]string
}

// NewDefaults returns the defaults of topics for a broker with these settings. Settings that give no default to topics
// are ignored.
func NewDefaults(brokerSettings map[string]string) Defaults {
	return Defaults{brokerSettings: brokerSettings}
}

// Get returns the default value of a setting, and where it comes from.
func (d Defaults) Get(k *Key) (value string, source SettingSource) {
	value, isSet := d.brokerSettings[k.BrokerKey]
	if isSet && k.BrokerKey != "" && k.Check(value) == nil {
		return value, SetOnBroker
	}
	return k.Default, BuiltInDefault
}

// resolve returns the configuration of a topic that has some settings of its own.
func (d Defaults) resolve(own map[string]string) Config {
	value := func(name string) string {
		if v, ok := own[name]; ok {
			return v
		}
		v, _ := d.Get(LookupKey(name))
		return v
	}
	// Values were checked when they were set, so they can be parsed. If one can't after all, it counts as -1: the
	// broker must be able to start, and a retention of 0 would delete everything.
	number := func(name string) int64 {
		n, err := strconv.ParseInt(value(name), 10, 64)
		if err != nil {
			return -1
		}
		return n
	}
	dirtyRatio, _ := strconv.ParseFloat(value(MinCleanableDirtyRatio), 64)
	cleanupPolicy := value(CleanupPolicy)

	return Config{
		MaxMessageBytes:      int(number(MaxMessageBytes)),
		LogAppendTime:        value(TimestampType) == "LogAppendTime",
		TimestampAfterMaxMs:  number(TimestampAfterMax),
		TimestampBeforeMaxMs: number(TimestampBeforeMax),
		Compact:              strings.Contains(cleanupPolicy, "compact"),
		Delete:               strings.Contains(cleanupPolicy, "delete"),
		RetentionMs:          number(RetentionMs),
		RetentionBytes:       number(RetentionBytes),
		MinCompactionLagMs:   number(MinCompactionLagMs),
		MaxCompactionLagMs:   number(MaxCompactionLagMs),
		DeleteRetentionMs:    number(DeleteRetentionMs),
		MinDirtyRatio:        dirtyRatio,
		RemoteStorage:        value(RemoteStorageEnable) == "true",
		LocalRetentionMs:     number(LocalRetentionMs),
		LocalRetentionBytes:  number(LocalRetentionBytes),
		ReadPartitions:       int32(number(ReadPartitions)),
		WritePartitions:      int32(number(WritePartitions)),
		TransitGroups:        parseGroups(value(TransitGroups)),
		RocketMQMessageType:  value(RocketMQMessageType),
		RocketMQPermission:   value(RocketMQPermission),
		IndexesKeys:          value(RocketMQIndexKeys) == "true",
		IsTraced:             value(RocketMQTrace) == "true",
		LaneHeader:           strings.TrimSpace(value(LaneHeader)),
	}
}

// parseGroups returns the names in a list, sorted and each of them once.
func parseGroups(list string) []string {
	var groups []string
	for group := range strings.SplitSeq(list, ",") {
		if group = strings.TrimSpace(group); group != "" {
			groups = append(groups, group)
		}
	}
	slices.Sort(groups)
	return slices.Clone(slices.Compact(groups)) // without the room of the duplicates
}

// maxTransitGroups bounds the work for each partition of a transit topic.
const maxTransitGroups = 100

// IsTransit reports whether records are deleted when all TransitGroups have passed them.
func (c Config) IsTransit() bool { return len(c.TransitGroups) > 0 && c.Delete }

// checkTransit returns an error if the topic names transit groups, but can't be a transit topic.
func (c Config) checkTransit() error {
	if len(c.TransitGroups) > maxTransitGroups {
		return fmt.Errorf("%s names %d groups, the limit is %d: %w",
			TransitGroups, len(c.TransitGroups), maxTransitGroups, kerr.InvalidConfig)
	}
	if len(c.TransitGroups) > 0 && !c.Delete {
		return fmt.Errorf("%s deletes records, so %s must include delete: %w", TransitGroups, CleanupPolicy, kerr.InvalidConfig)
	}
	return nil
}

// policy returns the part of the configuration that the store acts on.
func (c Config) policy() store.Policy {
	return store.Policy{
		LogAppendTime:      c.LogAppendTime,
		RetentionMs:        c.RetentionMs,
		RetentionBytes:     c.RetentionBytes,
		Compact:            c.Compact,
		Delete:             c.Delete,
		MinCompactionLagMs: c.MinCompactionLagMs,
		MaxCompactionLagMs: c.MaxCompactionLagMs,
		DeleteRetentionMs:  c.DeleteRetentionMs,
		MinDirtyPermille:   int32(c.MinDirtyRatio * 1000),
	}
}
