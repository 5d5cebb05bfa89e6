package hudi

import (
	"context"
	"encoding/binary"
	"path"

	"github.com/penstockio/penstock/connectors/internal/filestore"
)

const cleanSuffix = ".clean"

const cleanSchema = `{"type":"record","name":"HoodieCleanMetadata","namespace":"org.apache.hudi.avro.model","fields":[` +
	`{"name":"startCleanTime","type":"string"},{"name":"timeTakenInMillis","type":"long"},{"name":"totalFilesDeleted","type":"int"},` +
	`{"name":"earliestCommitToRetain","type":"string"},` +
	`{"name":"partitionMetadata","type":{"type":"map","values":{"type":"record","name":"HoodieCleanPartitionMetadata","fields":[]}}},` +
	`{"name":"version","type":["int","null"]}]}`

// announceClean adds the instant by which Hudi refuses a query for a time before another instant. Without it, such a query would
// return the rows of the files that are left. Its file is an Avro container with one record.
func (l *tableLog) announceClean(ctx context.Context, earliest string) error {
	const cleanVersion, marker = 2, "penstock.cleaned" // a marker has 16 bytes
	number := binary.AppendVarint                      // as in Avro
	text := func(dst []byte, s string) []byte { return append(number(dst, int64(len(s))), s...) }

	record := number(number(text(nil, earliest), 0), 0)
	record = number(number(number(text(record, earliest), 0), 0), cleanVersion) // no partitions, and the first type of the union

	file := number(text(text(number([]byte("Obj\x01"), 1), "avro.schema"), cleanSchema), 0)
	file = append(text(number(append(file, marker...), 1), string(record)), marker...)
	return filestore.Write(ctx, l.folder, path.Join(timelineFolder, earliest+cleanSuffix), file)
}
