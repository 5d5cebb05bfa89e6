package lake

import (
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/internal/buckets"
	"github.com/penstockio/penstock/connectors/lake/internal/config"
)

// Version is the connector's version.
const Version = config.Version

// Config is the configuration of the connector. Its keys are those of Confluent's S3 sink, where that has one with the
// same meaning.
type Config struct {
	connectapi.RawConfig
	replica.Config
	Freshness time.Duration `connect:"replica.freshness.ms,default=0,min=0,group=Replica,importance=low" doc:"How often replicas are committed, unless it is 0. Pipelines set it."`
	Export    string        `connect:"replica.export,default=,group=Replica,importance=low" doc:"JSON object that says how tables become plain files. Only penstock copy sets it."`
	Types     string        `connect:"replica.types,default=,group=Replica,importance=low" doc:"JSON array with the types that a user has chosen for columns. Pipelines set it."`

	Location  string              `connect:"location,importance=high,group=Store,example=file:///var/lib/lake,affects=connection" doc:"Where the files go: file:///folder, s3://bucket/prefix, gs://bucket/prefix or azure://account/container/prefix. Or set s3.bucket.name."`
	Bucket    string              `connect:"s3.bucket.name,importance=high,group=Store,affects=connection" doc:"Bucket, instead of a location."`
	Region    string              `connect:"s3.region,group=Store,affects=connection" doc:"Region of the bucket; empty: it is asked for."`
	StoreURL  string              `connect:"store.url,group=Store,format=url,affects=connection" doc:"Address of an S3-compatible store; empty: Amazon S3."`
	PathStyle bool                `connect:"s3.path.style.access.enabled,default=true,group=Store,affects=connection" doc:"Name the bucket in the path, not in the host name, at store.url."`
	AccessKey string              `connect:"aws.access.key.id,group=Store,affects=connection" doc:"Access key; empty: from AWS environment variables, AWS files or the machine's role."`
	SecretKey connectapi.Password `connect:"aws.secret.access.key,group=Store,affects=connection" doc:"Secret key of aws.access.key.id."`
	TopicsDir string              `connect:"topics.dir,group=Store,affects=topics" doc:"Folder below the location for all tables. Empty: none, but 'topics' with s3.bucket.name."`

	Encryption        string              `connect:"s3.ssea.name,importance=low,suggest=AES256|aws:kms|aws:kms:dsse,group=Store" doc:"Server-side encryption: AES256, aws:kms or aws:kms:dsse. Empty: the default of the bucket."`
	KMSKey            string              `connect:"s3.sse.kms.key.id,importance=low,group=Store" doc:"Key for aws:kms. Empty: the default key of the account."`
	CustomerKey       connectapi.Password `connect:"s3.sse.customer.key,importance=low,group=Store" doc:"Your own key for AES256 (SSE-C): 32 bytes in base64."`
	ACL               string              `connect:"s3.acl.canned,importance=low,group=Store" doc:"Canned ACL of the objects, such as bucket-owner-full-control."`
	TagsObjects       bool                `connect:"s3.object.tagging,default=false,importance=low,group=Store" doc:"Give objects the tags startOffset, endOffset and recordCount."`
	ConditionalWrites bool                `connect:"enable.conditional.writes,default=true,importance=low,group=Store" doc:"Upload with If-None-Match. Set false for a store that refuses this header: then the name is looked up first, and two writers can replace each other's files."`
	UsesDualStack     bool                `connect:"s3.dualstack.enabled,default=true,importance=low,group=Store" doc:"Use the dual-stack host names of Amazon S3. Set false behind a VPC endpoint that has only IPv4."`

	FlushSize      int           `connect:"flush.size,default=100000,min=1,importance=high,group=Rotation" doc:"Records of a topic partition after which its files end."`
	RotateBytes    int64         `connect:"rotate.bytes,default=134217728,min=1,max=4294967296,group=Rotation" doc:"Bytes of encoded keys and values of a topic partition after which its files end."`
	RotateInterval time.Duration `connect:"rotate.interval.ms,default=-1,min=-1,group=Rotation" doc:"Span of record time (see timestamp.extractor) a file may hold; a later record ends it. -1: any."`
	RotateSchedule time.Duration `connect:"rotate.schedule.interval.ms,default=60000,min=-1,group=Rotation" doc:"Files end by the clock at multiples of this since midnight in the timezone, whatever arrives. -1: never."`
	RotateIdle     time.Duration `connect:"rotate.idle.ms,default=-1,min=-1,group=Rotation" doc:"Files end when no record came for so long. -1: never."`
	BufferBytes    int64         `connect:"buffer.bytes,default=134217728,min=1048576,group=Rotation" doc:"Memory of all open files of a task. Beyond it, rows are written to disk, and then the files that waited longest end."`
	MaxOpenFiles   int           `connect:"partitioner.max.open.files,default=500,min=-1,group=Rotation" doc:"Open files of a task; beyond, those of the partition that waited longest end. -1: any number."`

	Partitioner     string        `connect:"partitioner.class,default=DefaultPartitioner,class,suggest=DefaultPartitioner|FieldPartitioner|TimeBasedPartitioner|DailyPartitioner|HourlyPartitioner,group=Partitioning,affects=topics" doc:"How records are spread over folders."`
	PartitionFields []string      `connect:"partition.field.name,group=Partitioning,affects=topics" doc:"Fields of FieldPartitioner, outer folder first; a path of nested fields has dots."`
	PartitionSpan   time.Duration `connect:"partition.duration.ms,default=-1,min=-1,group=Partitioning" doc:"Time a folder of TimeBasedPartitioner holds."`
	PathFormat      string        `connect:"path.format,group=Partitioning,affects=topics" doc:"Folder of TimeBasedPartitioner in Joda-Time letters, e.g. 'year'=YYYY/'month'=MM."`
	Locale          string        `connect:"locale,default=en,group=Partitioning" doc:"Language of names of months and days in path.format: English only."`
	Timezone        string        `connect:"timezone,default=UTC,group=Partitioning" doc:"Time zone of folders and of rotate.schedule.interval.ms, e.g. Europe/Berlin."`
	Extractor       string        `connect:"timestamp.extractor,default=Wallclock,class,suggest=Wallclock|Record|RecordField,group=Partitioning" doc:"Time of a record: the clock's, the record's, or a field's."`
	TimestampField  string        `connect:"timestamp.field,default=timestamp,group=Partitioning" doc:"Field of the RecordField extractor; a path of nested fields has dots."`

	Format           string `connect:"format.class,default=ParquetFormat,class,suggest=ParquetFormat|AvroFormat|JsonFormat|CsvFormat|ByteArrayFormat,group=Format,affects=values" doc:"ParquetFormat, AvroFormat, JsonFormat, CsvFormat or ByteArrayFormat."`
	ParquetCodec     string `connect:"parquet.codec,default=snappy,one_of=snappy|zstd|gzip|lz4|brotli|none,group=Format" doc:"Compression of Parquet pages."`
	AvroCodec        string `connect:"avro.codec,default=null,one_of=null|deflate|snappy,group=Format" doc:"Compression of Avro blocks."`
	Compression      string `connect:"s3.compression.type,default=none,one_of=none|gzip|zstd,group=Format" doc:"Compression of JsonFormat, CsvFormat and ByteArrayFormat."`
	CompressionLevel int    `connect:"s3.compression.level,default=-1,min=-1,max=9,importance=low,group=Format" doc:"Level of s3.compression.type=gzip; -1: the usual one."`
	Decimals         string `connect:"json.decimal.format,default=BASE64,one_of=BASE64|NUMERIC,group=Format" doc:"How JsonFormat writes decimals."`
	EscapesFormulas  bool   `connect:"csv.escape.formulas,default=false,group=Format" doc:"Put an apostrophe before cells of CsvFormat that begin with =, +, - or @, so that spreadsheets do not run them as formulas. Numbers stay as they are."`
	TimeType         string `connect:"time.type,default=time,one_of=time|micros,group=Format" doc:"Times of day in Parquet and Avro: as times (which can't be beyond a day), or as integers of microseconds."`
	InfersColumns    bool   `connect:"infer.columns,default=true,group=Format" doc:"Find the columns of JSON values that have no schema. false: write their text into one column."`
	Compatibility    string `connect:"schema.compatibility,default=NONE,one_of=NONE|BACKWARD|FORWARD|FULL,group=Format" doc:"NONE: each version of a schema has files of its own. BACKWARD and FULL: records are projected to the newest version. FORWARD: to the oldest."`
	NullValues       string `connect:"behavior.on.null.values,default=ignore,one_of=ignore|fail|write,group=Format" doc:"Records without a value: left out, an error, or rows of the folder 'tombstone' that hold the key."`
	Placeholder      string `connect:"unavailable.value.placeholder,default=__debezium_unavailable_value,importance=low,group=Format" doc:"What the source sends for a value that its database has not logged. It is written as null, and its field is listed in __unavailable."`

	StoresKeys    bool   `connect:"store.kafka.keys,default=false,group=Format" doc:"Write the keys into a side file beside each file."`
	KeysFormat    string `connect:"keys.format.class,default=AvroFormat,class,importance=low,group=Format" doc:"Format of the files with keys."`
	StoresHeaders bool   `connect:"store.kafka.headers,default=false,group=Format" doc:"Write the headers into a side file beside each file."`
	HeadersFormat string `connect:"headers.format.class,default=AvroFormat,class,importance=low,group=Format" doc:"Format of the files with headers."`

	BytesExtension  string `connect:"format.bytearray.extension,default=.bin,importance=low,group=Format" doc:"Extension of the files of ByteArrayFormat."`
	BytesSeparator  string `connect:"format.bytearray.separator,default=\\n,importance=low,group=Format" doc:"What follows each value of ByteArrayFormat; it may have escapes, as in Java."`
	FileDelimiter   string `connect:"file.delim,default=+,importance=low,group=Format" doc:"What stands between topic, partition and offset in file names."`
	FolderDelimiter string `connect:"directory.delim,default=/,importance=low,group=Format" doc:"What stands between the folders of a path."`
	OffsetDigits    int    `connect:"filename.offset.zero.pad.width,default=10,min=0,max=20,group=Format" doc:"Digits of the offset in file names."`

	RoleConfig
	AivenConfig
	CloudConfig
}

// CloudConfig has the keys for Google Cloud Storage and Azure.
type CloudConfig = buckets.Config

// AivenConfig has the keys of Aiven's S3 sink. That connector has other formats and file names than Confluent's. They are
// used if aws.s3.bucket.name, format.output.type or file.name.template is set.
type AivenConfig struct {
	AivenBucket    string              `connect:"aws.s3.bucket.name,importance=low,group=Aiven" doc:"Bucket, instead of a location. The files get the formats and names of Aiven's S3 sink."`
	AivenRegion    string              `connect:"aws.s3.region,importance=low,group=Aiven" doc:"Another name of s3.region."`
	AivenEndpoint  string              `connect:"aws.s3.endpoint,importance=low,group=Aiven" doc:"Another name of store.url."`
	AivenAccessKey string              `connect:"s3.credentials.provider.access_key_id,importance=low,group=Aiven" doc:"Access key. It is used if aws.access.key.id is not set."`
	AivenSecretKey connectapi.Password `connect:"s3.credentials.provider.secret_access_key,importance=low,group=Aiven" doc:"Secret key of s3.credentials.provider.access_key_id."`

	NameTemplate string `connect:"file.name.template,importance=low,group=Aiven" doc:"Path of a file, with {{topic}}, {{partition}}, {{start_offset}} and {{timestamp:unit=yyyy}} (or MM, dd, HH). Partition and offset take :padding=true. Empty: {{topic}}-{{partition}}-{{start_offset}}."`
	NamePrefix   string `connect:"file.name.prefix,importance=low,group=Aiven" doc:"What stands before file.name.template."`
	OldPrefix    string `connect:"aws.s3.prefix,importance=low,group=Aiven" doc:"Like file.name.prefix, but offsets are padded unless there is a template."`
	NameTimezone string `connect:"file.name.timestamp.timezone,importance=low,group=Aiven" doc:"Another name of timezone."`
	NameClock    string `connect:"file.name.timestamp.source,default=wallclock,one_of=wallclock|event,importance=low,group=Aiven" doc:"Whether {{timestamp}} is the time of the clock or of the record."`
	MaxRecords   int    `connect:"file.max.records,default=0,min=0,importance=low,group=Aiven" doc:"If not 0, it takes the place of flush.size."`

	OutputType      string   `connect:"format.output.type,one_of=csv|json|jsonl|parquet|avro,importance=low,group=Aiven" doc:"Format, as Aiven's S3 sink writes it. Empty: csv with aws.s3.bucket.name or file.name.template, and else format.class."`
	OutputFields    []string `connect:"format.output.fields,default=value,importance=low,group=Aiven" doc:"What is written of a record: some of key, value, offset, timestamp and headers."`
	ValueEncoding   string   `connect:"format.output.fields.value.encoding,default=base64,one_of=base64|none,importance=low,group=Aiven" doc:"How format.output.type=csv writes values."`
	HasEnvelope     bool     `connect:"format.output.envelope,default=true,importance=low,group=Aiven" doc:"false: write the value itself, and not an object with format.output.fields."`
	FileCompression string   `connect:"file.compression.type,default=gzip,one_of=none|gzip|zstd|snappy,importance=low,group=Aiven" doc:"Compression with format.output.type; snappy only for Parquet."`
}

// RoleConfig has the keys with which Aiven's and Confluent's S3 sinks assume a role.
type RoleConfig struct {
	RoleARN        string              `connect:"aws.sts.role.arn,importance=low,group=Role" doc:"Role to assume for the bucket. Empty: none."`
	RoleExternalID connectapi.Password `connect:"aws.sts.role.external.id,importance=low,group=Role" doc:"External id, if the role demands one."`
	RoleSession    string              `connect:"aws.sts.role.session.name,importance=low,group=Role" doc:"Name of the role's session. Empty: penstock."`
	RoleSeconds    int                 `connect:"aws.sts.role.session.duration,default=3600,min=900,max=43200,importance=low,group=Role" doc:"Seconds that a session lasts. It is renewed in time."`
	STSEndpoint    string              `connect:"aws.sts.config.endpoint,importance=low,group=Role" doc:"Address of the STS. Empty: store.url, or else that of AWS in the bucket's region."`

	ConfluentRoleARN    string              `connect:"s3.credentials.provider.sts.role.arn,importance=low,group=Role" doc:"Another name of aws.sts.role.arn."`
	ConfluentExternalID connectapi.Password `connect:"s3.credentials.provider.sts.role.external.id,importance=low,group=Role" doc:"Another name of aws.sts.role.external.id."`
	ConfluentSession    string              `connect:"s3.credentials.provider.sts.role.session.name,importance=low,group=Role" doc:"Another name of aws.sts.role.session.name."`
}
