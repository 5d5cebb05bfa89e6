package lake

import (
	"context"
	"errors"
	"io"
	"slices"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/internal/buckets"
	"github.com/penstockio/penstock/connectors/lake/internal/cloud"
	"github.com/penstockio/penstock/connectors/lake/internal/config"
	"github.com/penstockio/penstock/connectors/lake/internal/formats"
	"github.com/penstockio/penstock/connectors/lake/internal/paths"
	"github.com/penstockio/penstock/connectors/lake/internal/rows"
	"github.com/penstockio/penstock/connectors/lake/internal/sftp"
	"github.com/penstockio/penstock/connectors/lake/internal/store"
	"github.com/penstockio/penstock/internal/pipeline/spec/eventspec"
)

// Sink is the connector lake.
var Sink = connectapi.Sink[Config]{
	Info: connectapi.Info{
		Name:         "lake",
		Version:      Version,
		Capabilities: capabilities,
		Doc: "Writes records into files of Parquet, Avro, JSON, CSV or bytes in a local folder or an object store, " +
			"with one folder for each topic.",
		Aliases:   []string{"io.confluent.connect.s3.S3SinkConnector", "S3SinkConnector"},
		OtherKeys: config.OtherKeys,
		Metrics:   slices.Concat(declaredMetrics, replica.Metrics(), replica.TrafficMetrics()),
	},
	Validate: validate,
	Open: func(ctx context.Context, cfg Config, host connectapi.SinkContext) (connectapi.SinkTask, error) {
		if cfg.IsEnabled {
			return openHistory(ctx, cfg, host)
		}
		_, sinkTask, err := open(ctx, cfg, host, time.Now)
		return sinkTask, err
	},
	OpenScanner: openSession,
}

var removals = &connectapi.Removals{
	StoresEvents:   connectapi.Always,
	TruncateAdvice: "Files keep a truncation only as a change event, so leave ExtractNewRecordState out",
}

var capabilities = &connectapi.Capabilities{
	URLSchemes: []string{"parquet", "parquet+s3", "parquet+gs", "parquet+azure"},
	Endpoints: append([]connectapi.Endpoint{{
		Schemes:  []string{"parquet"},
		Example:  "parquet:///var/lib/history",
		Needs:    []string{"path"},
		Settings: map[string]string{"location": "{path}"},
	}, {
		Schemes: []string{"parquet+s3"},
		Example: "parquet+s3://bucket/prefix?region=eu-west-1",
		Needs:   []string{"host"},
		Settings: map[string]string{
			"location":              "s3://{host}{path}",
			"store.url":             "{query.endpoint}",
			"s3.region":             "{query.region}",
			"s3.ssea.name":          "{query.sse}",
			"s3.sse.kms.key.id":     "{query.sse_key}",
			"aws.access.key.id":     "{user}",
			"aws.secret.access.key": "{password}",
		},
	}}, buckets.URLs{SchemePrefix: "parquet+", LocationKey: "location"}.Endpoints()...),

	AppendsOnly:   connectapi.Always,
	Removals:      removals,
	StoresOffsets: "replica.enabled=true",
	LoadsRanges:   true,

	PaysForRequests: "location=s3://*|gs://*|azure://*",
	WritesPerCommit: 3,
}

// setup is what a task makes of a configuration before it writes anything.
type setup struct {
	formats     []*formats.Format // of the values, and then of the side files
	partitioner *paths.Partitioner
	namer       *paths.Namer
	store       store.Store
}

// newSetup returns the setup of a configuration, or all that is wrong with it. It connects to nothing. If only
// other keys are wrong, the result still has the store.
func newSetup(c *config.Settings, now func() time.Time) (setup, error) {
	var s setup
	var formatsErr, namerErr, partitionerErr, storeErr error

	s.formats, formatsErr = formats.New(c)
	s.namer, namerErr = paths.NewNamer(c)
	s.partitioner, partitionerErr = paths.NewPartitioner(c, now)
	s.store, storeErr = openStore(c)
	return s, errors.Join(storeErr, c.CheckAivenKeys(), formatsErr, namerErr, partitionerErr)
}

// validate checks a configuration, and that files can be written to its location.
func validate(ctx context.Context, cfg Config) error {
	if cfg.IsEnabled {
		return validateHistory(ctx, cfg)
	}

	c := config.Of(cfg)
	s, err := newSetup(c, time.Now)
	if err == nil {
		shape := connectapi.ShapeOf(ctx)
		err = errors.Join(warnOfIdleKeys(c, s.formats, shape), warnOfDeletes(c, shape))
	}
	if s.store == nil {
		return err
	}

	if connected, ok := s.store.(io.Closer); ok {
		defer connected.Close()
	}

	needsLabels := len(s.formats) > 0 && s.formats[0].Name != formats.Parquet
	return errors.Join(err, s.store.Check(ctx, store.CheckOptions{NeedsLabels: needsLabels}))
}

// warnOfDeletes says beforehand that the sink will stop at a delete of which its transforms leave no value.
func warnOfDeletes(c *config.Settings, shape connectapi.RecordShape) error {
	const key = "behavior.on.null.values"
	leavesOnlyTombstones := shape.Markers != nil && shape.Markers.Deleted == "" && shape.TombstonesDroppedBy.Transform == ""
	if !leavesOnlyTombstones || c.IsSet(key) || c.IsAiven() || c.IsSet(eventspec.FollowerKey) {
		return nil
	}
	return &connectapi.ConfigWarning{Key: key, Text: "the sink will stop at the first delete, since deletes have no value. " + rows.DeleteChoices}
}

func openStore(c *config.Settings) (store.Store, error) {
	l, err := c.Destination()
	if err != nil {
		return nil, err
	}
	if err := c.CheckCredentials(); err != nil {
		return nil, err
	}

	if l.IsSFTP {
		return sftp.New(c.Raw, l)
	}
	if l.Folder != "" {
		return store.NewLocal(l.Folder, l.Key), nil
	}
	s, err := cloud.New(c, l)
	if err != nil {
		return nil, err
	}
	return s, nil
}
