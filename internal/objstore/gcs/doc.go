// Package gcs is the [objstore.Bucket] for Google Cloud Storage.
//
// It uses Google's generated client of the JSON API, on which cloud.google.com/go/storage is built. That larger library would
// add xDS, Envoy's protocols and a metrics exporter to each program. The version of an object is its generation.
package gcs
