package files

import (
	"maps"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/filereader"
	"github.com/penstockio/penstock/connectors/internal/sftpclient"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
)

// class is what the name of a Java class means besides this connector.
type class struct {
	defaults     map[string]string
	needsSFTP    bool
	needsColumns bool // JSON becomes structs
	sendsText    bool // JSON becomes strings
	hasPathAsKey bool
}

var classes = func() map[string]class {
	const spoolDir, sftp = "com.github.jcustenborder.kafka.connect.spooldir.SpoolDir", "io.confluent.connect.sftp.Sftp"
	defaults := func(format string) map[string]string {
		return map[string]string{
			"input.format":                format,
			"input.path.walk.recursively": "false",
			"cleanup.policy":              "MOVE",
			"metadata.location":           "HEADERS",
			"csv.separator.char":          "44",
			"csv.escape.char":             "92",
			"csv.first.row.as.header":     "false",
			"csv.null.field.indicator":    "NEITHER",
			"csv.keep.footer":             "true",
			"csv.infer.types":             "false",
		}
	}

	csv, json := defaults(filereader.CSV), defaults(filereader.JSONLines)
	return map[string]class{
		spoolDir + "CsvSourceConnector":            {defaults: csv},
		spoolDir + "JsonSourceConnector":           {defaults: json, needsColumns: true},
		spoolDir + "SchemaLessJsonSourceConnector": {defaults: json, sendsText: true},
		spoolDir + "LineDelimitedSourceConnector":  {defaults: defaults(filereader.Lines)},
		spoolDir + "AvroSourceConnector":           {defaults: defaults(filereader.Avro)},

		sftp + "CsvSourceConnector":            {defaults: csv, needsSFTP: true},
		sftp + "JsonSourceConnector":           {defaults: json, needsSFTP: true, needsColumns: true},
		sftp + "SchemaLessJsonSourceConnector": {defaults: json, needsSFTP: true, sendsText: true},

		"io.aiven.kafka.connect.s3.source.S3SourceConnector": {hasPathAsKey: true},
	}
}()

func simpleName(class string) string { return class[strings.LastIndexByte(class, '.')+1:] }

func aliases() (names []string) {
	for _, name := range slices.Sorted(maps.Keys(classes)) {
		names = append(names, name, simpleName(name))
	}
	return names
}

// classOf returns the class that connector.class names. As in Kafka Connect, that may lack its package and its last word.
func classOf(given string) class {
	short := func(name string) string { return strings.TrimSuffix(simpleName(strings.TrimSpace(name)), "Connector") }
	for name, c := range classes {
		if strings.EqualFold(short(name), short(given)) {
			return c
		}
	}
	return class{}
}

var otherKeys = slices.Concat(sftpclient.OtherKeys, []connectapi.OtherKey{
	{Pattern: streamspec.ModelKeyPattern},
	{
		Pattern: `native\.start\.key|file\.name\.template|aws\.s3\.prefix\.template`,
		Refused: "choose the files with aws.s3.prefix and input.file.pattern, and name the topic in topic",
	},
	{Pattern: `processing\.file\.extension|task\.partitioner|distribution\.type`, Ignored: "the hash of a file's path names its task"},
	{Pattern: `files\.sort\.attributes`, Ignored: "files are read in the order of their paths"},
	{Pattern: `schema\.generation\.(enabled|key\.name|value\.name)`, Ignored: "without value.schema, each file decides its schema"},
	{Pattern: `parser\.timestamp\.date\.formats`, Ignored: "the usual spellings are recognized; see csv.date.order"},
	{Pattern: `parser\.timestamp\.timezone`, Ignored: "a time without a zone counts as UTC"},
	{Pattern: `timestamp\.(mode|field)`, Ignored: "records get the time at which they are produced"},
	{Pattern: `metadata\.field`, Ignored: "use metadata.location=HEADERS"},
	{Pattern: `cleanup\.policy\.maintain\.relative\.path`, Ignored: "a moved file always keeps its folders"},
	{Pattern: `csv\.case\.sensitive\.field\.names`, Ignored: "a field takes the column with its name, or else one in another case"},
	{
		Pattern: `csv\.(strict\.quotes|ignore\.(leading\.whitespace|quotations)|` +
			`keep\.carriage\.return|verify\.reader|rfc\.4180\.parser\.enabled)`,
		Ignored: "it concerns the parser OpenCSV",
	},
	{
		Pattern: `batch\.size|max\.poll\.records|file\.buffer\.size\.bytes|ring\.buffer\.size|` +
			`aws\.s3\.fetch\..+|transformer\.max\.buffer\.size`,
		Ignored: "memory is bounded by bytes",
	},
	{Pattern: `aws\.s3\.backoff\..+`, Ignored: "errors.retry.timeout and errors.retry.delay.max.ms say how requests are tried again"},
	{Pattern: `aws\.credentials\.provider`, Ignored: "it names a Java class; see aws.access.key.id"},
	{Pattern: `file\.compression\.type`, Ignored: "the content of a file shows its compression"},
})
