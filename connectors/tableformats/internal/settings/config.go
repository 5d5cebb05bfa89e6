package settings

import (
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
)

// Config has the keys of the connector.
type Config struct {
	connectapi.RawConfig
	ReplicaConfig
	Layouts   string        `connect:"replica.layouts,default=,group=Replica,importance=low" doc:"JSON array of the rules by which tables are partitioned and sorted. Pipelines set it."`
	Types     string        `connect:"replica.types,default=,group=Replica,importance=low" doc:"JSON array with the types that a user has chosen for columns. Pipelines set it."`
	Freshness time.Duration `connect:"replica.freshness.ms,default=0,min=0,group=Replica,importance=low" doc:"How often replicas are committed, unless it is 0. Pipelines set it."`

	Warehouse    string              `connect:"iceberg.catalog.warehouse,importance=high,group=Catalog,example=/var/lib/warehouse,affects=connection" doc:"Where tables are stored: a folder, s3://bucket/prefix, gs://bucket/prefix or azure://account/container/prefix. For a REST catalog, the name of the warehouse if it needs one."`
	CatalogKind  string              `connect:"iceberg.catalog.type,one_of=sql|jdbc|rest|folder|hadoop,importance=high,group=Catalog,affects=connection" doc:"The kind of catalog. jdbc is another name for sql, and hadoop for folder. If it is not set: rest for an HTTP address in iceberg.catalog.uri, and otherwise sql."`
	CatalogURI   string              `connect:"iceberg.catalog.uri,importance=high,group=Catalog,affects=connection" doc:"The address of a REST catalog, postgresql://host/database, or sqlite:/path/to/file. If it is not set, a SQL catalog is the SQLite file catalog.db in the warehouse."`
	CatalogName  string              `connect:"iceberg.catalog,default=iceberg,importance=low,group=Catalog" doc:"The name of the catalog. Readers of a SQL catalog must use the same."`
	CatalogClass string              `connect:"iceberg.catalog.catalog-impl,class,importance=low,group=Catalog,affects=connection" doc:"Instead of iceberg.catalog.type: Iceberg's class RESTCatalog, JdbcCatalog or HadoopCatalog."`
	Credential   connectapi.Password `connect:"iceberg.catalog.credential,group=Catalog,affects=connection" doc:"client:secret, with which a REST catalog gives out tokens."`
	Token        connectapi.Password `connect:"iceberg.catalog.token,group=Catalog,affects=connection" doc:"The bearer token for a REST catalog."`
	User         string              `connect:"iceberg.catalog.jdbc.user,group=Catalog,affects=connection" doc:"The user in PostgreSQL."`
	Password     connectapi.Password `connect:"iceberg.catalog.jdbc.password,group=Catalog,affects=connection" doc:"The password of that user."`

	SigningKey    string              `connect:"iceberg.catalog.rest.access-key-id,importance=low,group=Catalog,affects=connection" doc:"The access key with which requests to the catalog are signed. If it is not set, it comes from AWS's environment variables and files, from the machine's role, or else from iceberg.catalog.s3.access-key-id."`
	SigningSecret connectapi.Password `connect:"iceberg.catalog.rest.secret-access-key,importance=low,group=Catalog,affects=connection" doc:"The secret of that access key."`
	SigningToken  connectapi.Password `connect:"iceberg.catalog.rest.session-token,importance=low,group=Catalog,affects=connection" doc:"The session token, if that access key is temporary."`

	Endpoint     string              `connect:"iceberg.catalog.s3.endpoint,format=url,group=Storage,affects=connection" doc:"The address of an S3-compatible store. If it is not set: Amazon S3."`
	Region       string              `connect:"iceberg.catalog.s3.region,old_name=iceberg.catalog.client.region,group=Storage,affects=connection" doc:"The region of the bucket."`
	AccessKey    string              `connect:"iceberg.catalog.s3.access-key-id,group=Storage,affects=connection" doc:"The access key. If it is not set, it comes from the REST catalog, from AWS's environment variables and files, or from the machine's role."`
	SecretKey    connectapi.Password `connect:"iceberg.catalog.s3.secret-access-key,group=Storage,affects=connection" doc:"The secret of the access key."`
	SessionToken connectapi.Password `connect:"iceberg.catalog.s3.session-token,importance=low,group=Storage,affects=connection" doc:"The session token of a temporary access key."`
	Encryption   string              `connect:"iceberg.catalog.s3.sse.type,importance=low,suggest=AES256|aws:kms|aws:kms:dsse,group=Storage,affects=connection" doc:"The server-side encryption: AES256, aws:kms or aws:kms:dsse, which Iceberg calls s3, kms and dsse-kms. If it is not set: that of the REST catalog or of the bucket."`
	KMSKey       string              `connect:"iceberg.catalog.s3.sse.key,importance=low,group=Storage,affects=connection" doc:"The ID, alias or ARN of the KMS key. If it is not set: the default key of the account."`

	// These are the keys of buckets.Config, with the prefix of the catalog.
	GCSKeyFile     string              `connect:"iceberg.catalog.gcs.credentials.path,format=path,group=Storage,affects=connection" doc:"File with the key of a service account. Without a key: Google's application default credentials."`
	GCSKey         connectapi.Password `connect:"iceberg.catalog.gcs.credentials.json,group=Storage,affects=connection" doc:"That key itself."`
	GCSEndpoint    string              `connect:"iceberg.catalog.gcs.endpoint,format=url,importance=low,group=Storage,affects=connection" doc:"Address of an emulator or of a private endpoint."`
	GCSIsAnonymous bool                `connect:"iceberg.catalog.gcs.anonymous,default=false,importance=low,group=Storage,affects=connection" doc:"Send no credentials, as for a public bucket or an emulator."`

	AzureKey      connectapi.Password `connect:"iceberg.catalog.azure.account.key,group=Storage,affects=connection" doc:"Key of the storage account. Without a key or a token: AZURE_STORAGE_KEY, AZURE_STORAGE_SAS_TOKEN, or else DefaultAzureCredential."`
	AzureToken    connectapi.Password `connect:"iceberg.catalog.azure.sas.token,group=Storage,affects=connection" doc:"Shared access signature for the container."`
	AzureEndpoint string              `connect:"iceberg.catalog.azure.endpoint,format=url,importance=low,group=Storage,affects=connection" doc:"Address of the account's blob service, for an emulator or a private endpoint."`

	Tables     []string `connect:"iceberg.tables,group=Tables,affects=topics" doc:"Tables as namespace.table. Each gets all records, or with iceberg.tables.route-field those that its route-regex matches. If it is not set, the topic a.b.c goes to the table a_b.c, and one without a dot to the namespace default."`
	Namespace  string   `connect:"iceberg.tables.namespace,group=Tables,affects=topics" doc:"The namespace of all tables that are named after their topic."`
	IsDynamic  bool     `connect:"iceberg.tables.dynamic-enabled,default=false,group=Tables" doc:"Whether the value of iceberg.tables.route-field, in lower case, is the name of a record's table."`
	RouteField string   `connect:"iceberg.tables.route-field,group=Tables,affects=topics" doc:"The field of the value that decides a record's tables. A path of nested fields has dots."`
	Branch     string   `connect:"iceberg.tables.default-commit-branch,default=main,importance=low,group=Tables" doc:"The branch that is written."`
	IDColumns  []string `connect:"iceberg.tables.default-id-columns,group=Tables,affects=keys" doc:"The columns that identify a row. With iceberg.tables.write-mode=auto they ask for upserts. If it is not set: the fields of the record's key, or else the table's identifier fields."`
	Partitions string   `connect:"iceberg.tables.default-partition-by,group=Tables,affects=creation" doc:"How new tables are partitioned, such as: region, day(created), bucket(id, 16). There are also year, month, hour and truncate."`

	Location    string `connect:"iceberg.tables.location,importance=low,group=Tables,affects=creation" doc:"With a REST catalog: new tables are created at this location, followed by /namespace/table. If it is not set, the catalog chooses. Glue does not, so there they go below the location of their database."`
	LowersNames bool   `connect:"iceberg.tables.lower-case-names,default=false,importance=low,group=Tables,affects=topics" doc:"Whether names that come from a topic or a source table are put in lower case. Trino finds no other tables."`

	Mode        string `connect:"iceberg.tables.write-mode,one_of=auto|append|upsert,importance=high,group=Changes,affects=keys" doc:"append adds a row for each record. upsert replaces or deletes the row with the record's key. auto is upsert for tables with id columns and for Debezium's events, also after ExtractNewRecordState if they have a key. It appends other records, and warns if they look like changes. If it is not set: auto, but append under the class names of the Java connectors."`
	IsUpsert    bool   `connect:"iceberg.tables.upsert-mode-enabled,default=false,importance=low,group=Changes" doc:"The same as iceberg.tables.write-mode=upsert."`
	CDCField    string `connect:"iceberg.tables.cdc-field,importance=low,group=Changes" doc:"A field of the value that is D, DELETE or DELETED, in any case, in a record which deletes its row. It implies upsert."`
	DeleteMode  string `connect:"iceberg.tables.delete-mode,default=position,one_of=position|equality,importance=low,group=Changes" doc:"How rows are deleted. equality needs no index, but queries get slow until the next compaction, and some programs can't read the table."`
	Placeholder string `connect:"unavailable.value.placeholder,default=__debezium_unavailable_value,importance=low,group=Changes" doc:"A column with this value keeps the value that it has. It must be the source's."`
	IndexFolder string `connect:"iceberg.index.dir,format=path,importance=low,group=Changes" doc:"The folder for the index from keys to rows. It is built again if it is lost. If it is not set: penstock/iceberg in the user's cache folder."`

	AutoCreate    string `connect:"iceberg.tables.auto-create-enabled,one_of=true|false,group=Schemas" doc:"Whether missing tables are created. If it is not set: true, but false under the class names of the Java connectors."`
	EvolveSchema  string `connect:"iceberg.tables.evolve-schema-enabled,one_of=true|false,group=Schemas" doc:"Whether columns are added, widened and made optional as records need it. If it is not set: true, but false under the class names of the Java connectors."`
	DropsColumns  bool   `connect:"iceberg.tables.drop-columns-enabled,default=true,group=Schemas" doc:"Whether columns are also dropped and renamed when Debezium's events no longer have them. That needs their envelope, which says where they are in the binlog or WAL."`
	OnTypeChange  string `connect:"iceberg.tables.on-type-change,default=fail,one_of=fail|replace,group=Schemas" doc:"What happens if a column of Debezium's events gets a type that Iceberg can't change it to. fail fails the records. replace puts an empty column in its place, which is filled when the table is resynced."`
	ForceOptional bool   `connect:"iceberg.tables.schema-force-optional,default=false,importance=low,group=Schemas" doc:"Whether all columns of new tables are optional, except for those of the key."`
	IgnoreCase    bool   `connect:"iceberg.tables.schema-case-insensitive,default=false,importance=low,group=Schemas" doc:"Whether a field belongs to a column whose name differs only in case."`
	TimeType      string `connect:"iceberg.tables.time-type,default=time,one_of=time|micros,importance=low,group=Schemas" doc:"The type of new columns for times of day. micros is a long, which also holds MySQL's TIME beyond a day. Spark can't read a table with the type time."`

	CommitInterval time.Duration `connect:"iceberg.control.commit.interval-ms,default=60000,min=1,importance=high,group=Commits" doc:"How long (ms) a record waits at most for its commit."`
	BufferBytes    int64         `connect:"iceberg.buffer.bytes,default=134217728,min=1048576,group=Commits" doc:"The memory of a task for rows that wait. When it is used up, the tables with the most rows are committed early."`
	OnRollback     string        `connect:"iceberg.tables.on-rollback,default=fail,one_of=fail|continue,importance=low,group=Commits" doc:"What happens if a table was rolled back to before the connector's last commit."`

	UpkeepInterval time.Duration `connect:"iceberg.upkeep.interval-ms,default=300000,min=-1,group=Upkeep" doc:"How often (ms) a table that is written is compacted, and its snapshots expire. -1: never. If it is not set, a pipeline goes by the need of each table."`
	UpkeepBytes    int64         `connect:"iceberg.upkeep.max-bytes,default=1073741824,min=1,importance=low,group=Upkeep" doc:"About how many bytes of data files one compaction reads at most."`
	OrphanAge      time.Duration `connect:"iceberg.upkeep.orphan-age-ms,default=259200000,min=3600000,importance=low,group=Upkeep" doc:"The age (ms) at which files of commits that never took place are removed."`
	OrphanInterval time.Duration `connect:"iceberg.upkeep.orphan-interval-ms,default=86400000,min=1,importance=low,group=Upkeep" doc:"How often (ms), on average, maintenance lists a table's files to find orphans."`
}

// ReplicaConfig is replica.Config under a name that Config can embed.
type ReplicaConfig = replica.Config

// OtherKeys describes the keys that are not fields of Config. A key that is ignored counts as harmless, so other write-props
// and Hadoop's keys are not listed: they are meant to change where and how files are written, and the worker warns of each.
var OtherKeys = []connectapi.OtherKey{
	{Pattern: `iceberg\.table\..+\.(commit-branch|route-regex)`, Affects: connectapi.AffectsTopics},
	{Pattern: `iceberg\.table\..+\.id-columns`, Affects: connectapi.AffectsKeys},
	{Pattern: `iceberg\.table\..+\.partition-by`, Affects: connectapi.AffectsCreation},
	{Pattern: `iceberg\.tables\.auto-create-props\..+`, Affects: connectapi.AffectsCreation},
	{Pattern: `iceberg\.tables\.write-props\.write\.(parquet\.compression-codec|target-file-size-bytes|metadata\.metrics\.(default|column\..+))`},
	{Pattern: `iceberg\.catalog\.(prefix|scope|audience|resource|oauth2-server-uri|header\..+|s3\.path-style-access)`},
	{Pattern: `iceberg\.catalog\.rest\.(sigv4-enabled|signing-region|signing-name)`},
	{
		Pattern: `iceberg\.catalog\.(s3\.sse\.md5|s3\.acl|client\.assume-role\..+|client\.factory)|` +
			`iceberg\.hadoop\.fs\.s3a\.(.*encryption.*|acl\..+|assumed\.role\..+)`,
		Refused: "set ACLs on the bucket, roles on the machine, and encryption with iceberg.catalog.s3.sse.type",
	},
	{Pattern: `iceberg\.catalog\.io-impl`, Ignored: "the storage follows from the location of a table"},
	{
		Pattern: `iceberg\.(kafka\..+|connect\.group-id|coordinator\..+|` +
			`control\.(topic|group-id(-prefix)?|commit\.(timeout-ms|threads|max-.+)))`,
		Ignored: "there is no control topic and no coordinator",
	},
}
