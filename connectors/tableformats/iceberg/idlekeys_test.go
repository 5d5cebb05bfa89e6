package iceberg

import (
	"fmt"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/idlekeys"
	"github.com/penstockio/penstock/connectors/internal/idlekeys/idlekeystest"
	"github.com/penstockio/penstock/connectors/tableformats/internal/settings"
	"github.com/penstockio/penstock/internal/test/shapetest"
)

func TestKeysThatOthersMakeIdleGetAWarning(t *testing.T) {
	// The last key of idle has no effect, unless the keys of mended are set, too.
	for _, c := range []struct{ idle, mended string }{
		{"iceberg.tables.evolve-schema-enabled=false iceberg.tables.on-type-change=replace", "iceberg.tables.evolve-schema-enabled=true"},
		{"iceberg.tables.cdc-field=op iceberg.tables.on-type-change=replace", "iceberg.tables.cdc-field="},
		{"topics=a,b iceberg.tables=x.y iceberg.tables.on-type-change=replace", "topics=a"},
		{"iceberg.tables.write-mode=append iceberg.tables.delete-mode=equality", "iceberg.tables.delete-mode=position"},
		{"iceberg.tables.auto-create-enabled=false iceberg.table.x.y.partition-by=a", "iceberg.tables.auto-create-enabled=true"},
		{"iceberg.tables=x.y iceberg.table.x.y.id-columns=a iceberg.tables.default-id-columns=b", "iceberg.tables=x.y,x.z"},
		{"iceberg.upkeep.interval-ms=-1 iceberg.upkeep.max-bytes=5", "iceberg.upkeep.interval-ms=1"},
		{"iceberg.catalog.type=folder iceberg.catalog=mine", "iceberg.catalog.type=sql"},
	} {
		key, _, _ := strings.Cut(c.idle[strings.LastIndexByte(c.idle, ' ')+1:], "=")
		for pairs, want := range map[string]bool{c.idle: true, c.idle + " " + c.mended: false} {
			values := map[string]string{"iceberg.catalog.warehouse": "/w", "iceberg.index.dir": "/i"}
			for pair := range strings.FieldsSeq(pairs) {
				name, value, _ := strings.Cut(pair, "=")
				values[name] = value
			}

			findings, err := connectapi.FindingsOf(must1(settings.New(decode(t, values), shapetest.Of(values))).WarnOfIdleKeys())

			if got := fmt.Sprint(findings); err != nil || strings.Contains(got, key+" has no effect") != want {
				t.Errorf("%s: got %s (%v), want a warning: %v", pairs, got, err, want)
			}
		}
	}
}

func TestEachKeyHasAConditionOrIsAlwaysInEffect(t *testing.T) {
	// Some of these are refused where they would have no effect.
	// penstock lake upkeep reads the age of orphans.
	const always = `
		iceberg.catalog.warehouse iceberg.catalog.type iceberg.catalog.uri iceberg.tables iceberg.tables.namespace
		iceberg.tables.dynamic-enabled iceberg.tables.route-field iceberg.tables.write-mode
		iceberg.tables.upsert-mode-enabled iceberg.tables.cdc-field iceberg.index.dir iceberg.tables.auto-create-enabled
		iceberg.tables.evolve-schema-enabled iceberg.tables.schema-case-insensitive iceberg.control.commit.interval-ms
		iceberg.buffer.bytes iceberg.tables.on-rollback iceberg.upkeep.interval-ms iceberg.upkeep.orphan-age-ms`
	s := must1(settings.New(decode(t, config{"iceberg.catalog.warehouse": "/w", "iceberg.index.dir": "/i"}), connectapi.RecordShape{}))
	var access idlekeys.Condition
	for _, key := range must1(connectapi.ConfigOf[Config]()).Keys() {
		if s.WhyIdle(key.Name) != "" {
			access.Keys = append(access.Keys, key.Name)
		}
	}

	undecided, err := idlekeystest.Undecided[Config](append(s.KeyConditions(), access), always)

	if err != nil || len(undecided) > 0 {
		t.Errorf("give these keys a condition, or list them as always in effect: %q (%v)", undecided, err)
	}
}

func TestFrequentCommitsIntoS3TablesAreWarnedOf(t *testing.T) {
	for interval, want := range map[string]bool{"10000": true, "60000": false} {
		values := map[string]string{
			"iceberg.catalog.type": "rest", "iceberg.catalog.uri": "http://127.0.0.1:1", "iceberg.control.commit.interval-ms": interval,
			"iceberg.catalog.warehouse": "arn:aws:s3tables:eu-west-1:123456789012:bucket/lake",
		}

		warning := must1(settings.New(decode(t, values), shapetest.Of(values))).WarnOfFrequentCommits()

		if (warning != nil) != want {
			t.Errorf("with an interval of %s ms, the warning is %v", interval, warning)
		}
	}
}
