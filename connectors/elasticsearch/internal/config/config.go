package config

import (
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/internal/awsiam"
)

// Version is the version of the connector.
const Version = "1.0.0"

// replicaConfig has a name that Config can embed.
type replicaConfig = replica.Config

// Config is the configuration of the connector. The keys are those of Confluent's, unless their text says otherwise.
type Config struct {
	connectapi.RawConfig // for the worker's errors.* keys

	// The connection.
	URLs          []string            `connect:"connection.url,required,format=url,example=http://localhost:9200,affects=connection" doc:"URLs of the servers, http or https, separated by commas. One that does not respond is left out for a while."`
	Username      string              `connect:"connection.username,default=,importance=high,affects=connection" doc:"User of basic authentication."`
	Password      connectapi.Password `connect:"connection.password,default=,importance=high,affects=connection" doc:"Password of the user."`
	APIKey        connectapi.Password `connect:"connection.api.key,default=,affects=connection" doc:"API key in its encoded form (base64 of id:key), instead of a user. Penstock's own setting."`
	BearerToken   connectapi.Password `connect:"connection.bearer.token,default=,affects=connection" doc:"Bearer token, such as that of a service account, instead of a user. Penstock's own setting."`
	Compression   bool                `connect:"connection.compression,default=false,importance=low" doc:"Whether requests are compressed with gzip."`
	DialTimeout   time.Duration       `connect:"connection.timeout.ms,default=1000,min=1,importance=low" doc:"How long connecting to a server may take (ms)."`
	ReadTimeout   time.Duration       `connect:"read.timeout.ms,default=60000,min=1,importance=low" doc:"How long a server may take to respond (ms). A bulk request that took longer is sent again with twice the time, as it may have been applied; Confluent's 3000 makes slow servers slower."`
	IdleTime      time.Duration       `connect:"max.connection.idle.time.ms,default=60000,min=0,importance=low" doc:"How long an unused connection is kept (ms)."`
	ProxyHost     string              `connect:"proxy.host,default=,importance=low,affects=connection" doc:"Host of an HTTP proxy through which all requests go."`
	ProxyPort     int32               `connect:"proxy.port,default=8080,min=1,max=65535,importance=low,affects=connection" doc:"Port of the proxy."`
	ProxyUsername string              `connect:"proxy.username,default=,importance=low,affects=connection" doc:"User of basic authentication at the proxy."`
	ProxyPassword connectapi.Password `connect:"proxy.password,default=,importance=low,affects=connection" doc:"Password of that user."`

	awsiam.AuthConfig

	// TLS.
	Protocol         string              `connect:"elastic.security.protocol,default=PLAINTEXT,suggest=PLAINTEXT|SSL,affects=connection" doc:"SSL demands https URLs."`
	TrustFile        string              `connect:"elastic.https.ssl.truststore.location,default=,format=path,affects=connection" doc:"JKS, PKCS12 or PEM file of the authorities that sign servers' certificates. Without one the system's are trusted."`
	TrustPassword    connectapi.Password `connect:"elastic.https.ssl.truststore.password,default=,affects=connection" doc:"Password of that file."`
	TrustPEM         connectapi.Password `connect:"elastic.https.ssl.truststore.certificates,default=,affects=connection" doc:"The authorities as PEM text, instead of a file."`
	TrustType        string              `connect:"elastic.https.ssl.truststore.type,default=JKS,importance=low,affects=connection" doc:"JKS, PKCS12 or PEM. The content of the file decides, whatever this says."`
	KeyFile          string              `connect:"elastic.https.ssl.keystore.location,default=,format=path,affects=connection" doc:"JKS, PKCS12 or PEM file with the client's certificate and private key."`
	KeyStorePassword connectapi.Password `connect:"elastic.https.ssl.keystore.password,default=,affects=connection" doc:"Password of that file."`
	KeyPassword      connectapi.Password `connect:"elastic.https.ssl.key.password,default=,importance=low,affects=connection" doc:"Password of the private key, if it has its own."`
	KeyPEM           connectapi.Password `connect:"elastic.https.ssl.keystore.key,default=,importance=low,affects=connection" doc:"The private key as PEM text, instead of a file."`
	ChainPEM         connectapi.Password `connect:"elastic.https.ssl.keystore.certificate.chain,default=,importance=low,affects=connection" doc:"The certificates of that key as PEM text."`
	KeyType          string              `connect:"elastic.https.ssl.keystore.type,default=JKS,importance=low,affects=connection" doc:"JKS, PKCS12 or PEM. The content of the file decides, whatever this says."`
	VerifyHost       string              `connect:"elastic.https.ssl.endpoint.identification.algorithm,default=https,importance=low,affects=connection" doc:"https, or empty: a certificate's host name is not checked."`
	Fingerprint      string              `connect:"elastic.https.ssl.ca.fingerprint,default=,importance=low,affects=connection" doc:"SHA-256 fingerprint, in hex, of the authority's or server's certificate, as Elasticsearch prints it at its first start; instead of a trust store. Penstock's own setting."`

	// Requests.
	BatchSize   int32         `connect:"batch.size,default=2000,min=1,max=1000000" doc:"Most documents of a bulk request."`
	BulkBytes   int64         `connect:"bulk.size.bytes,default=5242880,min=1024" doc:"Most bytes of a bulk request, but for one document that is larger."`
	Linger      time.Duration `connect:"linger.ms,default=1,min=0,max=604800000,importance=low" doc:"How long a request that is not full waits for more documents (ms)."`
	InFlight    int32         `connect:"max.in.flight.requests,default=5,min=1,max=1000" doc:"Most bulk requests under way at once. Documents of one id go through one of so many lanes, so their order is kept."`
	Buffered    int32         `connect:"max.buffered.records,default=20000,min=1,importance=low" doc:"Most records held by a task."`
	BufferBytes int64         `connect:"max.buffered.bytes,default=33554432,min=1048576,importance=low" doc:"Most bytes of documents held by a task. Penstock's own setting."`
	MaxRetries  int32         `connect:"max.retries,default=5,min=0,importance=low" doc:"How often a request or document is sent again after an error of the server's (500, version conflict of an update, a response that makes no sense). A server that is away, overloaded or blocked is waited for without limit."`
	Backoff     time.Duration `connect:"retry.backoff.ms,default=100,min=1,importance=low" doc:"First pause before sending again (ms); it doubles up to 10 s, with jitter."`

	// Ids and versions.
	KeyIgnore        bool     `connect:"key.ignore,default=false,affects=keys" doc:"Whether ids are topic+partition+offset instead of the record's key."`
	TopicKeyIgnore   []string `connect:"topic.key.ignore,default=,importance=low,affects=keys" doc:"Topics for which key.ignore is true, by their names before or after the transforms."`
	KeyFields        []string `connect:"key.fields,default=,importance=low,affects=keys" doc:"Fields of a struct key that make the id, in this order. Without any, all fields do. Penstock's own setting."`
	KeySeparator     string   `connect:"key.separator,default=|,importance=low,affects=keys" doc:"Character between the fields of a key in the id. Penstock's own setting."`
	AutogeneratedIDs bool     `connect:"use.autogenerated.ids,default=false,importance=low,affects=keys" doc:"Whether Elasticsearch makes the ids of INSERT. A record that is sent again then becomes a second document."`
	RoutingField     string   `connect:"routing.field,default=,importance=low,affects=keys" doc:"Field of the key, or else of the value, that chooses the shard. Deletes need it in the key. It must never change for a document. Penstock's own setting."`
	WriteMethod      string   `connect:"write.method,old_name=index.write.method,default=INSERT,suggest=INSERT|UPSERT" doc:"INSERT replaces a document, with an external version so that replays never put an older one back; UPSERT changes the fields a record carries and inserts what is not there."`
	VersionHeader    string   `connect:"external.version.header,default=,importance=low" doc:"Header that holds the version of INSERT and of its deletes; without one it is the record's offset."`
	VersionField     string   `connect:"external.version.field,default=,importance=low" doc:"Field of the value that holds the version, instead of a header. It cannot be combined with deletes. Penstock's own setting."`
	VersionType      string   `connect:"external.version.type,default=EXTERNAL,suggest=EXTERNAL|EXTERNAL_GTE|NONE,importance=low" doc:"EXTERNAL writes a record only if its version is higher than that of the document, EXTERNAL_GTE also if it is the same, and NONE always. Penstock's own setting."`
	Placeholder      string   `connect:"unavailable.value.placeholder,default=__debezium_unavailable_value,importance=low" doc:"What the source sends for a value that its database has not logged. The field then keeps its value. Penstock's own setting."`

	// Mappings.
	SchemaIgnore      bool     `connect:"schema.ignore,default=false" doc:"Whether mappings are left to Elasticsearch instead of made from schemas."`
	TopicSchemaIgnore []string `connect:"topic.schema.ignore,default=,importance=low" doc:"Topics for which schema.ignore is true, by their names before or after the transforms."`
	FieldTypes        []string `connect:"field.types,default=" doc:"Entries field:type, index:field:type or topic:field:type, for fields whose type in the mapping should not follow from the schema. Penstock's own setting."`
	CompactMaps       bool     `connect:"compact.map.entries,default=true,importance=low,affects=values" doc:"Whether maps with string keys become objects; otherwise, and with other keys, an array of {key,value}."`
	Decimals          string   `connect:"decimal.handling,default=double,suggest=double|keyword,importance=low,affects=values" doc:"How Decimals are mapped: double (the document holds all digits, the index a double) or keyword (a string). Penstock's own setting."`

	// Records that give no document.
	OnNull      string `connect:"behavior.on.null.values,default=FAIL,suggest=FAIL|IGNORE|DELETE" doc:"What a record without a value does: fail, nothing, or delete the document."`
	OnMalformed string `connect:"behavior.on.malformed.documents,default=FAIL,suggest=FAIL|WARN|IGNORE" doc:"What a document that Elasticsearch refuses does: FAIL fails the record, WARN drops it with a warning in the log, IGNORE with a line at INFO. With errors.tolerance=all it is always skipped, and goes to the dead letter queue or the log."`
	DropInvalid bool   `connect:"drop.invalid.message,default=false,importance=low" doc:"Whether records that cannot become documents are logged and dropped instead of failed. With errors.tolerance=all they are always skipped, and go to the dead letter queue or the log."`

	// Targets.
	IndexName       string   `connect:"index.name.format,default=${topic},importance=low,affects=topics" doc:"Name of the index; ${topic} stands for the record's topic in lower case. Penstock's own setting."`
	IndexMap        []string `connect:"topic.index.map,default=,importance=low,affects=topics" doc:"Pairs topic:index for topics whose index is not named by index.name.format. The name of a topic is that after the transforms."`
	StreamType      string   `connect:"data.stream.type,default=NONE,suggest=NONE|LOGS|METRICS,importance=low,affects=topics" doc:"Unless it is NONE, records go to the data stream type-dataset-namespace, which needs an index template."`
	StreamDataset   string   `connect:"data.stream.dataset,default=,importance=low,affects=topics" doc:"Dataset in the name of the data stream."`
	StreamNamespace string   `connect:"data.stream.namespace,default=${topic},importance=low,affects=topics" doc:"Namespace in the name of the data stream; ${topic} stands for the record's topic."`
	TimestampFields []string `connect:"data.stream.timestamp.field,default=,importance=low" doc:"Fields for the @timestamp of a document that has none. The first that has a value counts, or else the record's timestamp."`
	ResourceUsage   string   `connect:"external.resource.usage,default=DISABLED,suggest=DISABLED|INDEX|DATASTREAM|ALIAS_INDEX|ALIAS_DATASTREAM,importance=low" doc:"Unless it is DISABLED, records go to indices, data streams or aliases that exist already."`
	ResourceMap     []string `connect:"topic.to.external.resource.mapping,default=,importance=low" doc:"Pairs topic:name for external.resource.usage, one for each topic."`
	LossAccepted    string   `connect:"index.loss.accepted.until,default=,importance=low" doc:"A time such as 2026-01-31T10:00:00Z. Tasks do not warn of indices that were found deleted or replaced until then. Penstock's own setting."`

	// The worker sets these in the connector that does a reload.
	ReloadID    string `connect:"reload.id,default=,importance=low" doc:"Set by penstock connector reload: it ends the names of the new indices. Penstock's own setting."`
	ReloadForce bool   `connect:"reload.force,default=false,importance=low" doc:"Set by penstock connector reload --force. Penstock's own setting."`
	ReloadSkip  bool   `connect:"reload.skip.bad.records,default=false,importance=low" doc:"Set by penstock connector reload --skip-bad-records. Penstock's own setting."`

	replicaConfig
	ReplicaSchema string `connect:"replica.schema,default=rows,one_of=rows|full,group=Replica,importance=low" doc:"With full, geometries, sets, JSON and vectors get the server's own types. Pipelines set it."`
	ReplicaTypes  string `connect:"replica.types,default=,group=Replica,importance=low" doc:"JSON array with the types that a user has chosen for columns. Pipelines set it."`
}

// Replica returns the settings for table streams.
func (s *Settings) Replica() replica.Config { return s.replicaConfig }
