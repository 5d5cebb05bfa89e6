// Package objects opens the buckets of Iceberg, Delta Lake and Hudi tables, with the credentials that the settings, the catalog or
// the machine give. Package filestore reads and writes their files.
package objects
