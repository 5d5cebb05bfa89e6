package delta

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// The table properties that the sink reads or sets.
const (
	appendOnlyProperty    = "delta.appendOnly"
	vectorsProperty       = "delta.enableDeletionVectors"
	checkpointsProperty   = "delta.checkpointInterval"
	statsColumnsProperty  = "delta.dataSkippingNumIndexedCols"
	fileRetentionProperty = "delta.deletedFileRetentionDuration"
	logRetentionProperty  = "delta.logRetentionDuration"

	keyProperty     = "penstock.key"
	replicaProperty = "penstock.replica"
)

const (
	vectorsFeature    = "deletionVectors"
	timestampsFeature = "timestampNtz"
	domainsFeature    = "domainMetadata"

	// From these versions on, a protocol lists its features.
	featuresReader, featuresWriter = 3, 7
)

// legacyFeatures are those that each writer version before featuresWriter adds. A table need not use them.
var legacyFeatures = [featuresWriter][]string{
	2: {"appendOnly", "invariants"},
	3: {"checkConstraints"},
	4: {"changeDataFeed", "generatedColumns"},
	5: {"columnMapping"},
	6: {"identityColumns"},
}

type protocol struct {
	Reader         int      `json:"minReaderVersion"`
	Writer         int      `json:"minWriterVersion"`
	ReaderFeatures []string `json:"readerFeatures,omitzero"`
	WriterFeatures []string `json:"writerFeatures,omitzero"`
}

// with returns a protocol that has a feature of readers and writers. That is p itself if it has the feature.
func (p *protocol) with(feature string) *protocol {
	if slices.Contains(p.WriterFeatures, feature) {
		return p
	}

	ofReaders, ofWriters := p.ReaderFeatures, p.WriterFeatures
	if p.Writer < featuresWriter {
		ofWriters = slices.Concat(legacyFeatures[:max(p.Writer, 0)+1]...)
	}
	if p.Reader == 2 {
		ofReaders = []string{"columnMapping"}
	}
	added := []string{feature}
	return &protocol{featuresReader, featuresWriter, slices.Concat(ofReaders, added), slices.Concat(ofWriters, added)}
}

func unsupported(what string) error {
	return fmt.Errorf("the table has %s, which the sink does not support. Let it create a table in another folder", what)
}

// checkSupport returns an error if the sink could break a rule of the table. parseSchema finds the rules of columns.
func checkSupport(p *protocol, m *metadata) error {
	if p.Reader > featuresReader || p.Writer > featuresWriter {
		return unsupported(fmt.Sprintf("reader version %d and writer version %d", p.Reader, p.Writer))
	}
	known := append(slices.Concat(legacyFeatures[:]...), vectorsFeature, timestampsFeature, domainsFeature, "vacuumProtocolCheck", "variantType")
	for _, feature := range slices.Concat(p.ReaderFeatures, p.WriterFeatures) {
		if !slices.Contains(known, feature) {
			return unsupported("the feature " + feature)
		}
	}

	if len(m.PartitionColumns) > 0 {
		return unsupported("partition columns")
	}
	for key, value := range m.Configuration {
		switch {
		case key == "delta.columnMapping.mode" && value != "none", strings.HasPrefix(key, "delta.constraints."),
			key == "delta.enableChangeDataFeed" && m.isTrue(key):
			return unsupported("the property " + key)
		}
	}
	return nil
}

func (m *metadata) isTrue(property string) bool {
	return strings.EqualFold(m.Configuration[property], "true")
}

// decode decodes the JSON in a property, if that is set.
func (m *metadata) decode(property string, into any) error {
	text, isSet := m.Configuration[property]
	if !isSet {
		return nil
	}
	if err := json.Unmarshal([]byte(text), into); err != nil {
		return fmt.Errorf("its property %s is not valid: %w. Correct it, or drop the table", property, err)
	}
	return nil
}

const day = 24 * time.Hour

var intervalUnits = map[string]time.Duration{
	"second": time.Second, "minute": time.Minute, "hour": time.Hour, "day": day, "week": 7 * day,
}

// retention returns a property such as "interval 2 weeks". A form that is not known counts as forever, so that nothing is removed.
func (m *metadata) retention(property string, byDefault time.Duration) time.Duration {
	const forever = 100 * 365 * day
	text, isSet := m.Configuration[property]
	if !isSet {
		return byDefault
	}

	number, name, _ := strings.Cut(strings.TrimPrefix(strings.ToLower(text), "interval "), " ")
	count, err := strconv.ParseUint(number, 10, 32)
	unit := intervalUnits[strings.TrimSuffix(name, "s")]
	if err != nil || unit == 0 || time.Duration(count) > forever/unit {
		return forever
	}
	return time.Duration(count) * unit
}

func (m *metadata) fileRetention() time.Duration { return m.retention(fileRetentionProperty, 7*day) }
