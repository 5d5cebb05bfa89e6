package logsink

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/internal/buckets"
	"github.com/penstockio/penstock/connectors/internal/filestore"
	"github.com/penstockio/penstock/connectors/internal/gctune"
	"github.com/penstockio/penstock/connectors/internal/idlekeys"
	"github.com/penstockio/penstock/connectors/tableformats/internal/keyindex"
	"github.com/penstockio/penstock/connectors/tableformats/internal/logtables"
	"github.com/penstockio/penstock/connectors/tableformats/internal/objects"
	"github.com/penstockio/penstock/connectors/tableformats/internal/rows"
	"github.com/penstockio/penstock/internal/objstore"
	"github.com/penstockio/penstock/internal/pipeline/columntypes"
)

// Config has the settings that are the same for all formats.
type Config struct {
	connectapi.RawConfig

	Endpoint     string              `connect:"s3.endpoint,format=url,group=Storage,affects=connection" doc:"Address of an S3-compatible store with conditional writes; default: Amazon S3."`
	Region       string              `connect:"s3.region,group=Storage,affects=connection" doc:"Region of the bucket."`
	AccessKey    string              `connect:"s3.access-key-id,group=Storage,affects=connection" doc:"Access key; default: from AWS's environment variables and files, or the machine's role."`
	SecretKey    connectapi.Password `connect:"s3.secret-access-key,group=Storage,affects=connection" doc:"Secret of the access key."`
	SessionToken connectapi.Password `connect:"s3.session-token,importance=low,group=Storage,affects=connection" doc:"Session token of a temporary access key."`
	Encryption   string              `connect:"s3.sse.type,importance=low,suggest=AES256|aws:kms|aws:kms:dsse,group=Storage,affects=connection" doc:"Server-side encryption: AES256, aws:kms or aws:kms:dsse; default: that of the bucket."`
	KMSKey       string              `connect:"s3.sse.key,importance=low,group=Storage,affects=connection" doc:"ID, alias or ARN of the KMS key; default: that of the account."`

	BufferBytes int32  `connect:"buffer.bytes,default=33554432,min=65536,importance=low" doc:"Most bytes of changes that wait for a commit in one task."`
	IndexFolder string `connect:"index.dir,format=path,importance=low" doc:"Folder for the index from keys to rows, which is rebuilt if it is lost; default: penstock/iceberg in the user's cache folder."`

	ReplicaConfig
	Types string `connect:"replica.types,default=,group=Replica,importance=low" doc:"JSON array with the types that a user has chosen for columns. Pipelines set it."`
}

// ReplicaConfig is an alias, since two embedded fields can't have the same name.
type ReplicaConfig = replica.Config

// Options are what the settings of a connector come to.
type Options struct {
	Config
	Format logtables.Format

	Location, LocationKey string          // an absolute path or the URL of a bucket, and its setting
	Clouds                *buckets.Config // nil: the only store is S3
	Interval              time.Duration
	Layouts               *replica.Layouts // nil if the format has none

	// These don't apply to a pipeline.
	IsOneTable  bool     // the location is the table of all topics. Otherwise it has a folder for each
	OnlyAppends bool     // keys and tombstones are ignored
	KeyFields   []string // of the values, in place of the records' keys
}

// fileCacheBytes bounds the data files that a task keeps. A scanner keeps none, since it must see what the store has.
const fileCacheBytes = 64 << 20

// Sink returns a connector. It completes the info.
func Sink[C any](info connectapi.Info, optionsOf func(C) (Options, error)) connectapi.Sink[C] {
	info.Version, info.Metrics, info.Capabilities.LoadsRanges = "1.0.0", table.TargetMetrics(), true
	info.Capabilities.RemovesRows = true
	for _, m := range slices.Concat(replica.Metrics(), replica.TrafficMetrics()) {
		if !slices.ContainsFunc(info.Metrics, func(other connectapi.Metric) bool { return other.Name == m.Name }) {
			info.Metrics = append(info.Metrics, m)
		}
	}

	open := func(ctx context.Context, cfg C, base logtables.Options) (Options, *logtables.Warehouse, error) {
		o, err := optionsOf(cfg)
		if err := errors.Join(err, o.UseTypes(o.Types, columntypes.LakeDigits)); err != nil {
			return o, nil, err
		}
		w, err := o.openWarehouse(ctx, base)
		return o, w, err
	}
	return connectapi.Sink[C]{
		Info: info,
		Validate: func(ctx context.Context, cfg C) error {
			o, w, err := open(ctx, cfg, logtables.Options{})
			if err != nil {
				return err
			}
			return errors.Join(o.checkStore(ctx, w.Root), warnOfIdleKeys[C](o))
		},
		Open: func(ctx context.Context, cfg C, host connectapi.SinkContext) (connectapi.SinkTask, error) {
			o, w, err := open(ctx, cfg, logtables.Options{Log: host.Log(), FileCacheBytes: fileCacheBytes})
			if err != nil {
				return nil, err
			}
			return o.openTask(ctx, w, host)
		},
		OpenScanner: func(ctx context.Context, cfg C) (connectapi.Scanner, error) {
			o, w, err := open(ctx, cfg, logtables.Options{})
			if err != nil {
				return nil, err
			}
			gctune.ForScannedHeap()
			return replica.NewSession(o.ReplicaConfig, &Replicas{Warehouse: w, Layouts: o.Layouts}), nil
		},
	}
}

// Endpoints returns those of a format for a local folder and for S3. Both have some further settings.
func Endpoints(scheme, locationKey string, settings map[string]string) []connectapi.Endpoint {
	local := connectapi.Endpoint{
		Schemes:  []string{scheme},
		Example:  scheme + ":///var/lib/lake",
		Needs:    []string{"path"},
		Settings: map[string]string{locationKey: "{path}"},
	}
	inS3 := connectapi.Endpoint{
		Schemes: []string{scheme + "+s3"},
		Example: scheme + "+s3://bucket/prefix?region=eu-west-1",
		Needs:   []string{"host"},
		Settings: map[string]string{
			locationKey:            "s3://{host}{path}",
			"s3.endpoint":          "{query.endpoint}",
			"s3.region":            "{query.region}",
			"s3.sse.type":          "{query.sse}",
			"s3.sse.key":           "{query.sse_key}",
			"s3.access-key-id":     "{user}",
			"s3.secret-access-key": "{password}",
		},
	}
	maps.Copy(local.Settings, settings)
	maps.Copy(inS3.Settings, settings)
	return []connectapi.Endpoint{local, inS3}
}

// openWarehouse completes some options with the settings.
func (o Options) openWarehouse(ctx context.Context, options logtables.Options) (*logtables.Warehouse, error) {
	clients := objects.NewClients("")
	root, err := o.openStore(ctx, clients)
	if err != nil {
		return nil, err
	}
	if o.IndexFolder == "" {
		o.IndexFolder = keyindex.DefaultFolder()
	}

	options.Format, options.Root, options.IndexFolder, options.Connector = o.Format, root, o.IndexFolder, o.Raw["name"]
	if _, isBucket := root.(filestore.Bucket); isBucket {
		options.Traffic = clients.Traffic()
	}
	return logtables.Open(options), nil
}

func (o Options) openStore(ctx context.Context, clients *objects.Clients) (filestore.Store, error) {
	if path := strings.TrimPrefix(o.Location, "file://"); filepath.IsAbs(path) {
		return filestore.Local(path), nil
	}

	location, err := objstore.ParseLocation(o.Location)
	switch {
	case o.Clouds == nil && location.Cloud != objstore.S3:
		return nil, connectapi.ConfigErrorf(o.LocationKey, "it is neither an absolute path nor s3://bucket/prefix")
	case err != nil:
		return nil, connectapi.ConfigErrorf(o.LocationKey, "it is neither an absolute path nor %s", objstore.Forms)
	}
	if err := location.CheckListings(); err != nil {
		return nil, connectapi.ConfigError(o.LocationKey, err)
	}
	if err := objects.CheckEncryption("", o.Encryption, o.KMSKey); err != nil {
		return nil, err
	}

	clouds := cmp.Or(o.Clouds, &buckets.Config{})
	return clients.Open(ctx, location, objects.Properties{
		"s3.endpoint":          o.Endpoint,
		"s3.region":            o.Region,
		"s3.access-key-id":     o.AccessKey,
		"s3.secret-access-key": string(o.SecretKey),
		"s3.session-token":     string(o.SessionToken),
		"s3.sse.type":          o.Encryption,
		"s3.sse.key":           o.KMSKey,
		"gcs.endpoint":         clouds.GCSEndpoint,
		"gcs.credentials.json": string(clouds.GCSKey),
		"gcs.credentials.path": clouds.GCSKeyFile,
		"gcs.anonymous":        strconv.FormatBool(clouds.GCSIsAnonymous),
		"azure.endpoint":       clouds.AzureEndpoint,
		"azure.account.key":    string(clouds.AzureKey),
		"azure.sas.token":      string(clouds.AzureToken),
	})
}

// warnOfIdleKeys warns of the settings for another cloud than that of the location.
func warnOfIdleKeys[C any](o Options) error {
	if o.Clouds == nil {
		return nil
	}
	location, _ := objstore.ParseLocation(o.Location) // a local folder is in no cloud
	return idlekeys.Warnings[C](o.Raw, buckets.IdleKeys(location.Cloud))
}

// checkStore checks that a file can be written, but not twice. Commits depend on both.
func (o Options) checkStore(ctx context.Context, root filestore.Store) error {
	const timeout = 10 * time.Second
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	if folder, isLocal := root.(filestore.Local); isLocal { // a validation leaves no folder behind
		root = folder.Nearest()
	}

	name := ".penstock-check-" + rand.Text()
	err := filestore.WriteNew(ctx, root, name, []byte("check"))
	if err == nil {
		if err = filestore.WriteNew(ctx, root, name, []byte("again")); err == nil {
			err = objstore.ErrNoConditions
		} else if errors.Is(err, fs.ErrExist) {
			err = nil
		}
		err = cmp.Or(err, root.Remove(ctx, name))
	}

	switch bucket, isBucket := root.(filestore.Bucket); {
	case err == nil:
		return nil
	case isBucket && errors.Is(err, objstore.ErrDenied):
		return connectapi.ConfigError(bucket.Keys.Credentials, err)
	case isBucket && connectapi.IsUnreachable(err):
		return connectapi.ConfigError(bucket.Keys.Endpoint, connectapi.NotConnectedError(err))
	}
	return connectapi.ConfigError(o.LocationKey, fmt.Errorf("writing a file: %w", err))
}

func (o Options) openTask(ctx context.Context, w *logtables.Warehouse, host connectapi.SinkContext) (connectapi.SinkTask, error) {
	gctune.ForScannedHeap()
	if o.IsEnabled {
		target := &Replicas{Warehouse: w, BatchBytes: int(o.BufferBytes), Linger: o.Interval, Layouts: o.Layouts}
		return replica.Open(ctx, host, o.ReplicaConfig, target)
	}

	return table.OpenTarget(ctx, host, newTopics(w, o), table.TargetOptions{
		Limits:         rows.DateLimits,
		TableOf:        o.tableOf,
		BatchRows:      math.MaxInt,
		BatchBytes:     int(o.BufferBytes),
		Linger:         o.Interval,
		IsolatesTables: true,
		OnlyAppends:    o.OnlyAppends || len(o.KeyFields) > 0,
	})
}

func (o Options) tableOf(c *table.Change) (string, error) {
	if o.IsOneTable {
		return o.Location, nil
	}
	if topic := c.Record.Topic; topic == "" || topic[0] == '.' || strings.Contains(topic, "/") {
		return "", fmt.Errorf("the topic %q can't be the name of a folder. Rename it with a transform", topic)
	}
	return c.Record.Topic, nil
}
