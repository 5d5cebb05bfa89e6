package lake

import (
	"context"
	"maps"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/sftpclient"
	"github.com/penstockio/penstock/connectors/lake/internal/config"
)

// SFTPSink is the connector sftp-sink. It is the lake sink with a folder on an SFTP server, and with the settings of Confluent's
// SFTP sink for that.
var SFTPSink connectapi.Connector = sftpSink{}

type sftpSink struct{}

// sftpConfig has the keys that take the place of those for a store.
type sftpConfig struct {
	sftpclient.Config

	WorkingDir  string `connect:"sftp.working.dir,default=.,importance=high,group=SFTP,affects=connection" doc:"Folder on the server. A relative one begins where the user logs in."`
	TopicsDir   string `connect:"topics.dir,default=topics,group=SFTP,affects=topics" doc:"Folder in that one for all topics."`
	Compression string `connect:"compression.type,default=none,one_of=none|gzip|zstd,group=Format" doc:"Compression of JsonFormat, CsvFormat and ByteArrayFormat."`
}

// keysOfSFTPSink returns its own keys, and those of the lake sink for the files.
func keysOfSFTPSink(lake *connectapi.ConfigDef) (*connectapi.ConfigDef, error) {
	def, err := connectapi.ConfigOf[sftpConfig]()
	for _, key := range lake.Keys() {
		isForFiles := slices.Contains([]string{"Rotation", "Partitioning", "Format"}, key.Group)
		if err == nil && isForFiles && !strings.HasPrefix(key.Name, "s3.") {
			err = def.Define(key)
		}
	}
	return def, err
}

// Definition implements [connectapi.Connector].
func (sftpSink) Definition() (*connectapi.Definition, error) {
	lake, err := Sink.Definition()
	if err != nil {
		return nil, err
	}
	keys, err := keysOfSFTPSink(lake.Config)
	if err != nil {
		return nil, err
	}

	// forLake returns the settings of the lake sink for those of this one.
	forLake := func(values map[string]string) map[string]string {
		translated := map[string]string{"topics.dir": "topics", "sftp.host": ""}
		maps.Copy(translated, values)
		maps.DeleteFunc(translated, func(name, _ string) bool {
			_, isOfLake := lake.Config.Key(name)
			_, isOwn := keys.Key(name)
			return isOfLake && !isOwn
		})

		translated["location"] = config.SFTPLocation
		if compression, isSet := values["compression.type"]; isSet {
			translated["s3.compression.type"] = compression
		}
		return translated
	}

	return &connectapi.Definition{
		Info:   sftpSinkInfo,
		Config: keys,
		Tasks: func(_ context.Context, values map[string]string, maxTasks int) ([]map[string]string, error) {
			return slices.Repeat([]map[string]string{values}, maxTasks), nil
		},
		OpenSink: func(ctx context.Context, values map[string]string, host connectapi.SinkContext) (connectapi.SinkTask, error) {
			return lake.OpenSink(ctx, forLake(values), host)
		},
		Validate: func(ctx context.Context, values map[string]string) ([]connectapi.Finding, error) {
			findings, err := lake.Validate(ctx, forLake(values))
			for i := range findings {
				findings[i].Key = strings.TrimPrefix(findings[i].Key, "s3.")
			}
			return findings, err
		},
	}, nil
}

var sftpSinkInfo = connectapi.Info{
	Name:         "sftp-sink",
	Version:      Version,
	Doc:          "Writes records into files of Parquet, Avro, JSON, CSV or bytes on an SFTP server, with one folder for each topic.",
	Aliases:      []string{"io.confluent.connect.sftp.SftpSinkConnector", "SftpSinkConnector"},
	Capabilities: &connectapi.Capabilities{AppendsOnly: connectapi.Always, Removals: removals, YieldsToJar: true},
	Metrics:      declaredMetrics,
	OtherKeys: slices.Concat(sftpclient.OtherKeys, []connectapi.OtherKey{
		{Pattern: `(storage|schema\.generator)\.class`, Ignored: "it names a part of the Java connector"},
		{
			Pattern: `retry\.backoff\.ms|max\.retries`,
			Ignored: "errors.retry.timeout and errors.retry.delay.max.ms say how uploads are tried again",
		},
	}),
}
