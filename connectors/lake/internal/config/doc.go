// Package config has the settings of the sink, and says what they mean together. Many have two names, one from Confluent's S3
// sink and one from Aiven's. Nothing here opens a file or sends a request.
package config
