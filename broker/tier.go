package broker

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"time"

	"github.com/penstockio/penstock/broker/internal/bucketlog"
	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/broker/internal/store"
	"github.com/penstockio/penstock/broker/internal/tierstore"
	"github.com/penstockio/penstock/broker/topic"
	"github.com/penstockio/penstock/internal/objstore/s3"
)

// TierURL is the setting that switches tiered storage on.
const TierURL = "tier.url"

const (
	tierEndpoint      = "tier.s3.endpoint"
	tierRegion        = "tier.s3.region"
	tierDualStack     = "tier.s3.dualstack.enabled"
	tierAccessKey     = "tier.s3.access.key.id"
	tierSecretKey     = "tier.s3.secret.access.key"
	tierEncryption    = "tier.s3.sse.type"
	tierKMSKey        = "tier.s3.sse.key"
	tierUploadMs      = "tier.upload.ms"
	tierUploadBytes   = "tier.upload.bytes"
	tierCacheBytes    = "tier.cache.bytes"
	tierDeleteDelayMs = "tier.delete.delay.ms"
)

var tierKeys = []Key{
	{
		Name: TierURL,
		Type: topic.String,
		Doc:  "Where tiered storage keeps its objects: s3://bucket/prefix or file:///folder; empty: it is off. Not in Kafka.",
	},
	{
		Name: tierEndpoint,
		Type: topic.String,
		Doc:  "The server of the bucket, as http(s)://host:port; empty: Amazon S3. Not in Kafka.",
	},
	{
		Name: tierRegion,
		Type: topic.String,
		Doc:  "The region of the bucket; empty: the server is asked. Not in Kafka.",
	},
	{
		Name:    tierDualStack,
		Type:    topic.Boolean,
		Default: "true",
		Doc:     "Use the dual-stack host names of Amazon S3. Set false behind a VPC endpoint that has only IPv4. Not in Kafka.",
	},
	{
		Name:     tierAccessKey,
		Type:     topic.String,
		isSecret: true,
		Doc: "The access key for the bucket; empty: AWS's environment variables and files, or the machine's role. " +
			"Not in Kafka.",
	},
	{
		Name:     tierSecretKey,
		Type:     topic.String,
		isSecret: true,
		Doc:      "The secret of that access key. Not in Kafka.",
	},
	{
		Name: tierEncryption,
		Type: topic.String,
		Doc:  "The server-side encryption of the objects: AES256, aws:kms or aws:kms:dsse; empty: that of the bucket. Not in Kafka.",
	},
	{
		Name: tierKMSKey,
		Type: topic.String,
		Doc:  "The ID, alias or ARN of the KMS key; empty: the default key of the account. Not in Kafka.",
	},
	{
		Name:    tierUploadMs,
		Type:    topic.Long,
		Default: "5000",
		min:     10,
		max:     60_000,
		Doc:     "The longest time between two uploads to tiered storage while there is new data. Not in Kafka.",
	},
	{
		Name:    tierUploadBytes,
		Type:    topic.Long,
		Default: "8388608",
		min:     16 << 10,
		max:     32 * mib,
		Doc:     "So much new data is uploaded without waiting for tier.upload.ms. Not in Kafka.",
	},
	{
		Name:    tierCacheBytes,
		Type:    topic.Long,
		Default: "50331648",
		min:     8 * mib,
		max:     1 << 40,
		Doc:     "Memory for record batches that are read from tiered storage. Not in Kafka.",
	},
	{
		Name:    tierDeleteDelayMs,
		Type:    topic.Long,
		Default: "600000",
		min:     1,
		max:     math.MaxInt32,
		Doc:     "How long an object stays in tiered storage after it is no longer needed. Not in Kafka.",
	},
}

// tierOptions returns the options of tiered storage. They have no store if it is off.
func tierOptions(dataDir string, values settings) (bucketlog.Options, error) {
	o := bucketlog.Options{
		UploadInterval: values.duration(tierUploadMs),
		UploadBytes:    values.number(tierUploadBytes),
		CacheBytes:     values.number(tierCacheBytes),
		DeleteDelay:    values.duration(tierDeleteDelayMs),
	}
	if values.values[TierURL] == "" {
		return o, nil
	}

	var err error
	o.Store, err = tierstore.Open(tierstore.Config{
		URL:       values.values[TierURL],
		Endpoint:  values.values[tierEndpoint],
		Region:    values.values[tierRegion],
		AccessKey: values.values[tierAccessKey],
		SecretKey: values.values[tierSecretKey],

		Encryption:         values.values[tierEncryption],
		KMSKey:             values.values[tierKMSKey],
		EncryptionSettings: s3.EncryptionSettings{Kind: "broker." + tierEncryption, KMSKey: "broker." + tierKMSKey},

		AvoidsDualStack: !values.isTrue(tierDualStack),
	})
	if err != nil {
		return o, fmt.Errorf("broker.tier.*: %w", err)
	}
	if folder, ok := o.Store.(*tierstore.Folder); ok && dataDir != "" && isInside(folder.Path, dataDir) {
		return o, fmt.Errorf("broker.tier.url names %s, which lies in the data directory: choose a folder on another disk",
			folder.Path)
	}
	return o, nil
}

// TierFolder returns the folder that a value of TierURL names, and "" if it names none.
func TierFolder(url string) string {
	if store, err := tierstore.Open(tierstore.Config{URL: url}); err == nil {
		if folder, ok := store.(*tierstore.Folder); ok {
			return folder.Path
		}
	}
	return ""
}

// openTierStore returns the object store that the settings of a broker name. The caller closes it.
func openTierStore(dataDir string, given map[string]string) (tierstore.Store, error) {
	values, err := resolveSettings(given, slog.New(slog.DiscardHandler))
	if err != nil {
		return nil, err
	}
	o, err := tierOptions(dataDir, values)
	if err == nil && o.Store == nil {
		err = errors.New("broker.tier.url is not set")
	}
	return o.Store, err
}

// remoteQueues returns the queues of the topics with remote storage.
func (b *Broker) remoteQueues() map[queue.ID]store.LocalRetention {
	queues := map[queue.ID]store.LocalRetention{}
	for _, t := range b.topics.All() {
		if !t.Config.RemoteStorage {
			continue
		}
		for partition := range t.AllPartitions() {
			if q, ok := t.QueueEvenIfClosed(partition); ok {
				queues[q] = store.LocalRetention{Ms: t.Config.LocalRetentionMs, Bytes: t.Config.LocalRetentionBytes}
			}
		}
	}
	return queues
}

// TierStatus says what a restore would find in tiered storage.
type TierStatus struct {
	ClusterID  string
	Epoch      uint32    // how often a start or a restore has claimed it
	Time       time.Time // all that was acknowledged before is there
	WasStopped bool      // the broker was stopped then, and has not reached tiered storage since

	Objects      int   // that hold the logs
	Bytes        int64 // of those
	RestoreBytes int64 // the part that a restore downloads
	OtherBytes   int64 // of objects that are being uploaded, or wait for their deletion

	Damage []error // one for each object that is damaged or missing
}

// InspectTier returns the status of the tiered storage that the settings of a broker name. The broker may be running.
func InspectTier(ctx context.Context, settings map[string]string) (TierStatus, error) {
	return inspectTier(ctx, settings, bucketlog.Inspect)
}

// VerifyTier is InspectTier, but downloads and checks all data.
func VerifyTier(ctx context.Context, settings map[string]string) (TierStatus, error) {
	return inspectTier(ctx, settings, bucketlog.Verify)
}

func inspectTier(
	ctx context.Context, settings map[string]string, inspect func(context.Context, tierstore.Store) (bucketlog.Status, error),
) (TierStatus, error) {
	objects, err := openTierStore("", settings)
	if err != nil {
		return TierStatus{}, err
	}
	defer objects.Close()

	s, err := inspect(ctx, objects)
	return TierStatus(s), err
}
