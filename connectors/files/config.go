package files

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/filereader"
	"github.com/penstockio/penstock/connectors/files/internal/storage"
	"github.com/penstockio/penstock/connectors/internal/buckets"
	"github.com/penstockio/penstock/connectors/internal/idlekeys"
	"github.com/penstockio/penstock/connectors/internal/sftpclient"
	"github.com/penstockio/penstock/internal/objstore"
	"github.com/penstockio/penstock/internal/objstore/s3"
	"github.com/penstockio/penstock/internal/pipeline/spec/copies"
	"github.com/penstockio/penstock/internal/settingname"
)

type (
	formatConfig = filereader.Config
	sftpConfig   = sftpclient.Config
	cloudConfig  = buckets.Config
)

// Config is the configuration of the connector.
type Config struct {
	connectapi.RawConfig

	Topic       string        `connect:"topic,old_name=kafka.topic,default=,importance=high,affects=topics" doc:"Topic for the records."`
	Folder      string        `connect:"input.path,default=,importance=high,affects=connection" doc:"Folder with the files: on the worker, on the SFTP server or in the bucket."`
	URL         string        `connect:"input.url,default=,affects=connection" doc:"In the place of input.path, a folder in Google Cloud Storage or Azure: gs://bucket/folder or azure://account/container/folder."`
	Pattern     string        `connect:"input.file.pattern,default=,selects,affects=rows" doc:"Regular expression for the whole names of the files. Empty: all."`
	IsRecursive bool          `connect:"input.path.walk.recursively,default=true,affects=rows" doc:"Whether the folders in that folder are read too."`
	MinimumAge  time.Duration `connect:"file.minimum.age.ms,default=1000,min=0" doc:"Time for which a file must be seen unchanged before it is read. Objects in a bucket need none."`
	PollWait    time.Duration `connect:"empty.poll.wait.ms,default=1000,min=1" doc:"Pause between two listings of the folder."`

	Cleanup      string `connect:"cleanup.policy,default=NONE,one_of=NONE|MOVE|MOVEBYDATE|DELETE,importance=high" doc:"What happens to a file when its records are durable. MOVEBYDATE has a folder for each day in UTC."`
	FinishedPath string `connect:"finished.path,default=" doc:"Folder to which files are moved."`
	ErrorTopic   string `connect:"error.topic,default=" doc:"Topic for broken rows, after which the file is read on. Empty: the file can't be read from there on."`
	HaltsOnError bool   `connect:"halt.on.error,default=true" doc:"Whether a file that can't be read fails the task. Otherwise the rest of it is skipped."`
	OnError      string `connect:"behavior.on.error,default=FAIL,one_of=FAIL|LOG|IGNORE,importance=low" doc:"LOG and IGNORE stand for halt.on.error=false."`
	ErrorPath    string `connect:"error.path,default=" doc:"Folder to which a file is moved if anything of it was skipped. Empty: it stays."`

	ValueSchema string   `connect:"value.schema,default=,affects=values" doc:"Schema of the records, in the JSON of SpoolDir. Empty: the file decides."`
	KeyFields   []string `connect:"schema.generation.key.fields,default=,affects=keys" doc:"Columns that make the key. Empty: those of key.schema."`
	KeySchema   string   `connect:"key.schema,default=,importance=low,affects=keys" doc:"Schema whose name and fields the key has; their types are those in the value. Empty: no key."`
	Metadata    string   `connect:"metadata.location,default=NONE,one_of=NONE|HEADERS,importance=low,affects=values" doc:"With HEADERS, each record has the headers file.name, file.path and file.length."`

	// The digests of tables print formatConfig, so a new field in it would load all tables again.
	formatConfig
	NullText       string `connect:"csv.null.text,default=,group=CSV,affects=values" doc:"Cell that stands for null unless it has quotes, such as NULL. With it, an empty cell of text is an empty text."`
	KeepsEmptyRows bool   `connect:"csv.keep.empty.rows,default=false,group=CSV,affects=rows" doc:"Whether a row of CSV that has only separators is a row of nulls. Otherwise it is skipped, as the empty row of a spreadsheet."`
	KeepsFooter    bool   `connect:"csv.keep.footer,default=false,group=CSV,affects=rows" doc:"Whether what looks like a total, a note or a second table below the table is read as rows. Otherwise it is an error."`
	FindsTitle     bool   `connect:"csv.find.title,default=true,group=CSV,affects=rows" doc:"Whether a title above the header is recognized. Otherwise the first row that is not empty is the header."`

	sftpConfig
	cloudConfig

	Bucket         string              `connect:"aws.s3.bucket.name,default=,importance=high,group=S3,affects=connection" doc:"Bucket with the files."`
	Prefix         string              `connect:"aws.s3.prefix,default=,selects,group=S3,affects=rows" doc:"What the names of the objects begin with, after input.path."`
	Region         string              `connect:"aws.s3.region,default=,group=S3,affects=connection" doc:"Region of the bucket. Empty: it is asked for."`
	Endpoint       string              `connect:"aws.s3.endpoint,default=,format=url,group=S3,affects=connection" doc:"Address of an S3-compatible store. Empty: Amazon S3."`
	AccessKey      string              `connect:"aws.access.key.id,default=,group=S3,affects=connection" doc:"Access key. Empty: from AWS environment variables, AWS files or the machine's role."`
	SecretKey      connectapi.Password `connect:"aws.secret.access.key,default=,group=S3,affects=connection" doc:"Secret key of aws.access.key.id."`
	RoleARN        string              `connect:"aws.sts.role.arn,default=,importance=low,group=S3" doc:"Role to assume for the bucket."`
	RoleExternalID connectapi.Password `connect:"aws.sts.role.external.id,default=,importance=low,group=S3" doc:"External id, if the role demands one."`
	RoleSession    string              `connect:"aws.sts.role.session.name,default=,importance=low,group=S3" doc:"Name of the role's session."`
	RoleSeconds    int                 `connect:"aws.sts.role.session.duration,default=3600,min=900,max=43200,importance=low,group=S3" doc:"Seconds that a session lasts."`
	STSEndpoint    string              `connect:"aws.sts.config.endpoint,default=,importance=low,group=S3" doc:"Address of the STS."`

	ReadsNewFormats bool `connect:"input.new.formats,default=false,group=Replica,importance=low" doc:"Whether a pipeline that began with a release without workbooks, zip archives and JSON arrays reads them from now on. Other pipelines always do."`

	Entry     string `connect:"input.entry,default=,group=Replica,importance=low,affects=rows" doc:"Name of the only file or folder in input.path that is read, or a pattern with * and ?. Empty: all."`
	Namespace string `connect:"input.namespace,default=,group=Replica,importance=low,affects=topics" doc:"Namespace of a pipeline's tables. Empty: the name of the folder."`
	Copy      string `connect:"replica.copy,default=,group=Replica,importance=low" doc:"Makes the source read its tables once. Only penstock copy sets it."`

	Table       string `connect:"input.table,default=,group=Replica,importance=low,affects=topics" doc:"Name of one table for all files. Empty: each file or folder is a table."`
	Sheet       string `connect:"input.sheet,default=,group=Replica,importance=low,affects=rows" doc:"The only sheet that is read of each workbook. Empty: all."`
	CopyColumns string `connect:"replica.copy.columns,default=,group=Replica,importance=low" doc:"JSON object with the columns of existing tables. Only penstock copy sets it."`
	CopyGuess   string `connect:"replica.copy.guess,default=,group=Replica,importance=low" doc:"Lets samples decide types. Only penstock copy sets it."`

	// Package cdc reads these.
	ReplicaNamespace string              `connect:"replica.namespace,default=,group=Replica,importance=low" doc:"Namespace of all tables in targets; default: their own. Pipelines set it."`
	IncludedTables   string              `connect:"table.include.list,default=,selects,group=Replica,importance=low" doc:"Regular expressions of the only tables that a pipeline takes, as namespace.table."`
	ExcludedTables   string              `connect:"table.exclude.list,default=,selects,group=Replica,importance=low" doc:"Regular expressions of the tables that a pipeline leaves out, as namespace.table."`
	IsReplica        bool                `connect:"replica.enabled,default=false,group=Replica,importance=low,affects=topics" doc:"Whether the connector sends table streams in the place of records. Pipelines set it, and the following."`
	TopicPrefix      string              `connect:"topic.prefix,default=,group=Replica,importance=low,affects=topics" doc:"What the topics of the tables begin with."`
	Rules            string              `connect:"replica.rules,default=,group=Replica,importance=low" doc:"JSON array of the rules for tables."`
	RulesVersion     int                 `connect:"replica.rules.version,default=1,min=1,max=2,group=Replica,importance=low" doc:"2 if rules have columns, rename or extract. Pipelines set it."`
	Secret           connectapi.Password `connect:"replica.secret,default=,group=Replica,importance=low" doc:"Key of the mask hash."`
	ChecksSecret     bool                `connect:"replica.secret.check,default=false,group=Replica,importance=low" doc:"Whether replica.secret is refused if it is shorter than 16 bytes, or a reference that the worker has not resolved. Pipelines set it for mask_secret."`
	HidingID         string              `connect:"replica.hiding.id,default=,group=Replica,importance=low" doc:"Marks the records that were made with the present masks, so that sinks can tell them from older ones. Pipelines set it."`
	Loads            string              `connect:"replica.loads,default=blocks,suggest=blocks|ranges,group=Replica,importance=low" doc:"How tables are loaded. With ranges, workers copy the rows to the targets while the changes go on. Pipelines set it."`

	Models        string        `connect:"replica.models,default=,group=Replica,importance=low" doc:"JSON object with the embedding models that vectors use. Only pipelines can set it."`
	VectorCleanup time.Duration `connect:"replica.vectors.cleanup.ms,default=86400000,min=0,group=Replica,importance=low" doc:"Time between two removals of the stored vectors that no row uses; 0: never. Each removal reads the tables that have vectors."`

	TaskIndex int `connect:"task.index,default=0,min=0,internal" doc:"Number of the task."`
	TaskCount int `connect:"task.count,default=1,min=1,internal" doc:"Number of all tasks."`
}

// Source is the connector files.
var Source = connectapi.Source[Config]{
	Info: connectapi.Info{
		Name:         "files",
		Version:      "1.0.0",
		Doc:          "Reads files of CSV, JSON, Avro or Parquet from a folder, an SFTP server or a bucket.",
		Aliases:      aliases(),
		OtherKeys:    otherKeys,
		Metrics:      cdc.Metrics,
		Capabilities: capabilities(),
	},
	Validate:    validate,
	Tasks:       divide,
	OpenScanner: openScanner,
	Open: func(ctx context.Context, cfg Config, host connectapi.SourceContext) (connectapi.SourceTask, error) {
		s, err := newSettings(cfg.Raw)
		switch {
		case err != nil:
			return nil, err
		case s.IsReplica:
			return openTables(ctx, s, host)
		}
		return openTask(s, host)
	},
}

// urlParameters has the parameters of a pipeline's URL by the settings that they stand for.
var urlParameters = map[string]string{
	"input.file.pattern":      "pattern",
	"input.entry":             "entry",
	"input.table":             "table",
	"input.sheet":             "sheet",
	"input.namespace":         "namespace",
	"input.format":            "format",
	"input.new.formats":       "new_formats",
	"file.charset":            "charset",
	"file.max.expansion":      "max_expansion",
	"record.max.bytes":        "max_record_bytes",
	"csv.separator.char":      "separator",
	"csv.quote.char":          "quote",
	"csv.escape.char":         "escape",
	"csv.skip.lines":          "skip_lines",
	"csv.first.row.as.header": "header",
	"csv.keep.empty.rows":     "keep_empty_rows",
	"csv.keep.footer":         "keep_footer",
	"csv.find.title":          "find_title",
	"csv.null.text":           "null",
	"csv.infer.types":         "infer_types",
	"csv.date.order":          "date_order",
	"csv.decimal.separator":   "decimal_separator",
}

func addParameters(settings map[string]string) {
	for key, parameter := range urlParameters {
		settings[key] = "{query." + parameter + "}"
	}
}

func capabilities() *connectapi.Capabilities {
	endpoint := func(scheme, example, need string, settings map[string]string) connectapi.Endpoint {
		addParameters(settings)
		return connectapi.Endpoint{Schemes: []string{scheme}, Example: example, Needs: []string{need}, Settings: settings}
	}

	changes := connectapi.ChangeSourceCapabilities()
	inOtherClouds := buckets.URLs{LocationKey: "input.url", Settings: map[string]string{}}
	addParameters(inOtherClouds.Settings)
	return &connectapi.Capabilities{
		YieldsToJar: true,
		LoadsRanges: true,
		URLSchemes:  []string{"file", "sftp", "s3", "gs", "azure"},
		Changes:     &connectapi.ChangeStream{TopicPrefix: changes.Changes.TopicPrefix, SignalTopic: changes.Changes.SignalTopic},
		OwnTopics:   append(changes.OwnTopics, cdc.ReplicaStateTopic),
		Endpoints: append([]connectapi.Endpoint{
			endpoint("file", "file:///var/lib/exports", "path", map[string]string{"input.path": "{path}"}),
			endpoint("sftp", "sftp://user@host/exports?key=/etc/penstock/id_ed25519", "host", map[string]string{
				"input.path":                "{path|.}",
				"sftp.host":                 "{host}",
				"sftp.port":                 "{port}",
				"sftp.username":             "{user}",
				"sftp.password":             "{password}",
				"tls.pemfile":               "{query.key}",
				"sftp.host.key.fingerprint": "{query.fingerprint}",
				"sftp.known.hosts":          "{query.known_hosts}",
			}),
			endpoint("s3", "s3://bucket/exports", "host", map[string]string{
				"input.path":            "{database}",
				"aws.s3.bucket.name":    "{host}",
				"aws.access.key.id":     "{user}",
				"aws.secret.access.key": "{password}",
				"aws.s3.endpoint":       "{query.endpoint}",
				"aws.s3.region":         "{query.region}",
			}),
		}, inOtherClouds.Endpoints()...),
	}
}

func divide(_ context.Context, cfg Config, maxTasks int) ([]Config, error) {
	if cfg.IsReplica {
		maxTasks = 1
	}

	configs := slices.Repeat([]Config{cfg}, maxTasks)
	for i := range configs {
		configs[i].TaskIndex, configs[i].TaskCount = i, maxTasks
	}
	return configs, nil
}

// settings are a checked configuration, with the defaults of its class.
type settings struct {
	Config
	class

	store    storage.Store
	bucket   objstore.Location // zero unless the files are in one
	location string            // names the folder, without secrets
	pattern  *regexp.Regexp

	valueSchema *connectapi.Schema // may be nil
	keyName     string
	declared    copies.Declared
	guess       copies.Guess
}

// newSettings connects to nothing.
func newSettings(raw map[string]string) (*settings, error) {
	s := &settings{class: classOf(raw["connector.class"])}
	values := map[string]string{}
	maps.Copy(values, s.defaults)
	maps.Copy(values, raw)

	def, err := connectapi.ConfigOf[Config]()
	if err == nil {
		s.Config, err = connectapi.DecodeConfig[Config](def, values)
	}
	if err != nil {
		return nil, err
	}

	var patternErr error
	if s.pattern, err = regexp.Compile("^(?:" + cmp.Or(s.Pattern, "(?s).*") + ")$"); err != nil {
		patternErr = connectapi.ConfigErrorf("input.file.pattern", "it must be a regular expression such as .*\\.csv: %w", err)
	}
	if s.Copy != "" { // it fails if a file changes, so it need not wait
		s.MinimumAge = 0
	}
	s.HaltsOnError = s.HaltsOnError && s.OnError == "FAIL"
	return s, errors.Join(patternErr, s.openStore(), s.checkOutput(), s.formatConfig.Check(), s.readSchemas(), s.readCopySettings())
}

func (s *settings) openStore() (err error) {
	if err := s.findBucket(); err != nil {
		return err
	}

	isGiven := s.Folder != ""
	for _, folder := range []*string{&s.Folder, &s.FinishedPath, &s.ErrorPath} {
		if s.bucket.Cloud != "" && *folder != "" {
			*folder = path.Clean("./" + *folder)
		} else if *folder != "" {
			*folder = path.Clean(*folder)
		}
	}
	s.Folder = cmp.Or(s.Folder, ".")

	switch {
	case s.Bucket != "" && s.Host != "":
		return connectapi.ConfigErrorf("sftp.host", "set %s or %s, not both",
			settingname.Of("sftp.host"), settingname.Of("aws.s3.bucket.name"))
	case s.bucket.Cloud != "":
		return s.openBucket()
	case !isGiven:
		return connectapi.ConfigErrorf("input.path", "is needed, unless the files are in a bucket")
	case s.Host != "" || s.needsSFTP:
		client, err := sftpclient.New(s.sftpConfig)
		s.store, s.location = storage.SFTP{Client: client}, "sftp://"+path.Join(s.Address(), s.Folder)
		return err
	}
	s.store, s.location = storage.Local{}, "file://"+s.Folder
	return nil
}

// findBucket sets the bucket, if there is one. A URL also has the folder.
func (s *settings) findBucket() (err error) {
	if s.URL == "" {
		if s.Bucket != "" {
			s.bucket = objstore.Location{Cloud: objstore.S3, Bucket: s.Bucket}
		}
		return nil
	}

	if s.Folder != "" || s.Bucket != "" || s.Host != "" {
		return connectapi.ConfigErrorf("input.url", "it takes the place of %s, %s and %s; remove those",
			settingname.Of("input.path"), settingname.Of("aws.s3.bucket.name"), settingname.Of("sftp.host"))
	}
	if s.bucket, err = objstore.ParseLocation(s.URL); err != nil || s.bucket.Cloud == objstore.S3 {
		return connectapi.ConfigErrorf("input.url",
			"it must be gs://bucket/folder or azure://account/container/folder. For S3, set %s",
			settingname.Of("aws.s3.bucket.name"))
	}
	s.Folder = s.bucket.Path
	return nil
}

func (s *settings) openBucket() (err error) {
	if (s.AccessKey == "") != (s.SecretKey == "") {
		return connectapi.ConfigErrorf("aws.secret.access.key", "and %s go together: set both or neither",
			settingname.Of("aws.access.key.id"))
	}

	options := buckets.Options{
		Location:    s.bucket,
		LocationKey: "input.url",
		Config:      s.cloudConfig,
		S3Keys:      buckets.Keys{Endpoint: "aws.s3.endpoint", Credentials: "aws.access.key.id", Role: "aws.sts.role.arn"},
		S3Rights:    "s3:ListBucket and s3:GetObject, and for a clean-up s3:PutObject and s3:DeleteObject",
		S3: s3.Options{
			Endpoint:   s.Endpoint,
			Region:     s.Region,
			Addressing: minio.BucketLookupPath,
			AccessKey:  s.AccessKey,
			SecretKey:  string(s.SecretKey),
			Role: s3.Role{
				ARN:         s.RoleARN,
				Session:     s.RoleSession,
				ExternalID:  string(s.RoleExternalID),
				Seconds:     s.RoleSeconds,
				STSEndpoint: s.STSEndpoint,
			},
		},
	}

	var store storage.Bucket
	if s.location = s.bucket.String(); s.Bucket != "" {
		options.LocationKey, store.Prefix, s.location = "aws.s3.bucket.name", s.Prefix, "s3://"+path.Join(s.Bucket, s.Folder)
	}
	store.Connection, err = buckets.Open(options)
	s.store = store
	return err
}

func (s *settings) moves() bool { return strings.HasPrefix(s.Cleanup, "MOVE") }

func (s *settings) checkOutput() error {
	switch {
	case s.IsReplica && s.Cleanup != "NONE":
		return connectapi.ConfigErrorf("cleanup.policy", "a pipeline keeps tables equal to the files, so those must stay; remove it")
	case !s.IsReplica && s.Topic == "":
		return connectapi.ConfigErrorf("topic", "is needed")
	case s.moves() && s.FinishedPath == "":
		return connectapi.ConfigErrorf("finished.path", "is needed with cleanup.policy=%s", s.Cleanup)
	case s.moves() && s.FinishedPath == s.Folder:
		return connectapi.ConfigErrorf("finished.path", "must differ from %s", settingname.Of("input.path"))
	case s.ErrorPath == s.Folder:
		return connectapi.ConfigErrorf("error.path", "must differ from %s", settingname.Of("input.path"))
	}
	return nil
}

// idleKeys returns the keys that others leave without effect.
func (s *settings) idleKeys() []idlekeys.Condition {
	withPrefix := func(prefixes ...string) []string {
		return slices.DeleteFunc(slices.Sorted(maps.Keys(s.Raw)), func(key string) bool {
			_, isDefault := s.defaults[key]
			return isDefault || !slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(key, prefix) })
		})
	}

	return append(buckets.IdleKeys(s.bucket.Cloud),
		idlekeys.When(s.IsReplica, "in a pipeline", "topic", "error.topic", "error.path", "halt.on.error", "behavior.on.error",
			"key.schema", "schema.generation.key.fields", "metadata.location"),
		idlekeys.When(!s.IsReplica, "outside a pipeline", "input.new.formats", "input.namespace", "table.include.list",
			"table.exclude.list", "input.table", "input.sheet"),
		idlekeys.When(!s.moves(), "with cleanup.policy="+s.Cleanup, "finished.path"),
		idlekeys.When(s.Host == "", "without "+settingname.Of("sftp.host"), withPrefix("sftp.", "tls.")...),
		idlekeys.When(s.Bucket == "", "without "+settingname.Of("aws.s3.bucket.name"), withPrefix("aws.")...),
		idlekeys.When(s.Format != "auto" && s.Format != filereader.CSV, fmt.Sprint("with "+
			settingname.Assignment("input.format"), s.Format), withPrefix("csv.")...),
	)
}

func validate(ctx context.Context, cfg Config) error {
	s, err := newSettings(cfg.Raw)
	if err != nil {
		return err
	}
	defer func() { _ = s.store.Close() }() // nothing was written

	if err = s.store.Check(ctx, s.Folder); err == nil && s.IsReplica {
		err = checkTables(ctx, s)
	}
	return errors.Join(err, idlekeys.Warnings[Config](cfg.Raw, s.idleKeys()))
}
