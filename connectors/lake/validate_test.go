package lake

import (
	"slices"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/idlekeys/idlekeystest"
	"github.com/penstockio/penstock/connectors/lake/internal/config"
	"github.com/penstockio/penstock/connectors/lake/internal/formats"
	"github.com/penstockio/penstock/internal/test/shapetest"
)

func TestValidationWarnsOfKeysWithoutEffect(t *testing.T) {
	const unwrap = "behavior.on.null.values=write transforms=u transforms.u.type=ExtractNewRecordState"
	for settings, want := range map[string][]string{
		"":     nil,
		unwrap: nil,
		unwrap + " transforms.u.delete.handling.mode=rewrite":                             {"behavior.on.null.values"},
		"path.format=YYYY partition.duration.ms=1":                                        {"partition.duration.ms", "path.format"},
		"path.format=YYYY partition.duration.ms=1 partitioner.class=TimeBasedPartitioner": nil,
		"path.format=YYYY partitioner.class=DailyPartitioner":                             {"path.format"},
		"partition.field.name=a":                                                          {"partition.field.name"},
		"partition.field.name=a partitioner.class=FieldPartitioner":                       nil,
		"timestamp.extractor=Record":                                                      {"timestamp.extractor"},
		"timestamp.extractor=Record rotate.interval.ms=1":                                 nil,
		"timestamp.field=at partitioner.class=HourlyPartitioner":                          {"timestamp.field"},
		"timezone=Europe/Berlin":                                                          nil,
		"timezone=Europe/Berlin rotate.schedule.interval.ms=-1":                           {"timezone"},
		"s3.compression.type=gzip":                                                        {"s3.compression.type"},
		"s3.compression.type=none":                                                        nil,
		"s3.compression.type=gzip format.class=JsonFormat":                                nil,
		"parquet.codec=zstd format.class=JsonFormat":                                      {"parquet.codec"},
		"json.decimal.format=NUMERIC":                                                     {"json.decimal.format"},
		"avro.codec=snappy":                                                               {"avro.codec"},
		"avro.codec=snappy store.kafka.keys=true":                                         nil,
		"keys.format.class=JsonFormat":                                                    {"keys.format.class"},
		"schema.compatibility=BACKWARD format.class=JsonFormat":                           {"schema.compatibility"},
		"file.compression.type=none":                                                      {"file.compression.type"},
		"rotate.idle.ms=300000":                                                           {"rotate.idle.ms"},
		"rotate.idle.ms=300000 rotate.schedule.interval.ms=-1":                            nil,
		"rotate.interval.ms=600000":                                                       {"rotate.interval.ms"},
		"rotate.interval.ms=600000 timestamp.extractor=Record":                            nil,
		"flush.size=1 rotate.bytes=1000":                                                  {"rotate.bytes"},
		"locale=US":                                                                       {"locale"},
		"format.output.type=jsonl s3.compression.level=9":                                 nil,
		"format.output.type=jsonl s3.compression.type=gzip":                               {"s3.compression.type"},
		"format.output.type=jsonl file.name.timestamp.source=event":                       {"file.name.timestamp.source"},
		"format.output.type=jsonl format.class=ParquetFormat":                             {"format.class"},
		"timestamp.extractor=WallclockTimestampExtractor":                                 nil,
		"keys.format.class=io.confluent.connect.s3.format.avro.AvroFormat":                nil,
		"s3.ssea.name=AES256":                                                             {"s3.ssea.name"},
		"s3.region=eu-west-1":                                                             {"s3.region"},
	} {
		pairs := []string{"location", t.TempDir()}
		for setting := range strings.FieldsSeq(settings) {
			pairs = append(pairs, strings.SplitN(setting, "=", 2)...)
		}
		cfg := configOf(t, pairs...)

		findings, err := connectapi.FindingsOf(validate(shapetest.Context(t.Context(), cfg.Raw), cfg))

		var got []string
		for _, f := range findings {
			if len(f.Errors) > 0 {
				t.Errorf("%s: %s is refused: %s", settings, f.Key, f.Errors)
			}
			got = append(got, f.Key)
		}
		if err != nil || !slices.Equal(got, want) {
			t.Errorf("%s: got warnings for %q and the error %v, want warnings for %q", settings, got, err, want)
		}
	}
}

func TestEachKeyHasAConditionOrIsAlwaysInEffect(t *testing.T) {
	// Some of these are refused where they would have no effect.
	// The secrets and the other name of the role share the warning of the key that they go with.
	// format.class has a warning of its own.
	const always = `
		location s3.bucket.name aws.secret.access.key topics.dir buffer.bytes partitioner.max.open.files partitioner.class
		store.kafka.keys store.kafka.headers directory.delim s3.credentials.provider.sts.role.arn
		aws.s3.bucket.name s3.credentials.provider.secret_access_key file.name.template file.max.records format.output.type
		unavailable.value.placeholder format.class`
	conditions := idleKeys(&config.Settings{}, []*formats.Format{{}}, connectapi.RecordShape{})

	undecided, err := idlekeystest.Undecided[Config](conditions, always)

	if err != nil || len(undecided) > 0 {
		t.Errorf("give these keys a condition, or list them as always in effect: %q (%v)", undecided, err)
	}
}
