package lake

import (
	"errors"
	"fmt"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// otherKeys describes the keys of Confluent's and Aiven's S3 sinks that are not fields of Config.
var otherKeys = []connectapi.OtherKey{
	{
		Pattern: `store\.kafka\.(keys|headers)|s3\.object\.tagging|(file|directory)\.delim|` +
			`format\.bytearray\.(extension|separator)`,
		Ignored: "only its default is supported, and other values are refused", // see fixedKeys
	},
	{Pattern: `s3\.(ssea\.name|sse\..+)`, Refused: "no encryption is asked for; set a default encryption on the bucket"},
	{Pattern: `s3\.acl\.canned`, Refused: "objects get no ACL; grant access by the policy of the bucket"},
	{
		Pattern: `s3\.credentials\.provider\.sts\..+`,
		Refused: "no role is assumed; set aws.access.key.id, or give the role to the machine",
	},
	{
		Pattern: `aws\.(s3|sts)\..+|format\.output\..+|file\.(name\..+|compression\.type|max\.records)`,
		Refused: "the formats and file names of Aiven's S3 sink are not written yet; " +
			"for those of Confluent's, use s3.bucket.name, s3.region and format.class",
	},
	{Pattern: `s3\.part\.(size|retries)`, Ignored: "a file is written on disk and uploaded in one request"},
	{Pattern: `(storage|schema\.generator)\.class`, Ignored: "it names a part of the Java connector"},
}

// fixedKeys would change what is written, and are supported only with their defaults.
var fixedKeys = []struct{ name, value string }{
	{"store.kafka.keys", "false"},
	{"store.kafka.headers", "false"},
	{"s3.object.tagging", "false"},
	{"file.delim", "+"},
	{"directory.delim", "/"},
	{"format.bytearray.extension", ".bin"},
	{"format.bytearray.separator", "\n"},
}

func (c *Config) checkFixedKeys() error {
	var all []error
	for _, key := range fixedKeys {
		if value, isSet := c.Raw[key.name]; isSet && !strings.EqualFold(value, key.value) {
			err := fmt.Errorf("%q is not supported, only %q is: leave the key out", value, key.value)
			all = append(all, connectapi.ConfigError(key.name, err))
		}
	}
	return errors.Join(all...)
}
