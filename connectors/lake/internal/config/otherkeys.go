package config

import connectapi "github.com/penstockio/penstock/connect-api"

// OtherKeys describes the keys of Confluent's and Aiven's S3 sinks that are not fields of Config.
var OtherKeys = []connectapi.OtherKey{
	{
		Pattern: `s3\.credentials\.provider\.sts\..+|aws\.sts\..+`,
		Refused: "only one role is assumed, as aws.sts.role.arn and the settings beside it describe",
	},
	{
		Pattern: `s3\.credentials\.provider\.class|aws\.credentials\.provider`,
		Ignored: "it names a Java class; aws.access.key.id and aws.sts.role.arn say where credentials come from",
	},
	{
		Pattern: `s3\.part\.size|s3\.elastic\.buffer\..+|aws\.s3\.part\.size\.bytes`,
		Ignored: "a file is written on disk and uploaded in one request; buffer.bytes limits the memory",
	},
	{
		Pattern: `s3\.part\.retries|(s3\.|kafka\.)?retry\.backoff\.ms|aws\.s3\.backoff\..+`,
		Ignored: "errors.retry.timeout and errors.retry.delay.max.ms say how uploads are tried again",
	},
	{
		Pattern: `rotate\.file\.on\.partition\.change`,
		Ignored: "the files of several folders are open side by side, so a change of the folder ends none",
	},
	{Pattern: `max\.files\.scan\.limit`, Ignored: "a file that exists says which records it holds"},
	{Pattern: `(storage|schema\.generator)\.class`, Ignored: "it names a part of the Java connector"},
}
