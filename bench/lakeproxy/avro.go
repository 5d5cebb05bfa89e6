package lakeproxy

import (
	"bytes"
	"compress/flate"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/linkedin/goavro/v2"
)

// avroReader reads Avro's container files. Unlike goavro's own reader it compiles each schema only once, which is most
// of the work for a small manifest.
type avroReader struct {
	codecs map[string]*goavro.Codec // by schema
}

type avroRecord = map[string]any

const (
	avroMagic        = "Obj\x01"
	avroHeaderSchema = `{"type": "map", "values": "bytes"}`
	avroSyncBytes    = 16
)

var errNotAvro = errors.New("it is not a whole Avro file")

func (r *avroReader) codecOf(schema string) (codec *goavro.Codec, err error) {
	if codec = r.codecs[schema]; codec == nil {
		codec, err = goavro.NewCodec(schema)
		r.codecs[schema] = codec
	}
	return codec, err
}

// read returns the header and the records of a file.
func (r *avroReader) read(file []byte) (header map[string]string, records []avroRecord, _ error) {
	header, rest, err := r.readHeader(file)
	if err != nil {
		return nil, nil, err
	}
	codec, err := r.codecOf(header["avro.schema"])
	if err != nil {
		return nil, nil, err
	}

	for blocks := bytes.NewBuffer(rest); blocks.Len() > 0; blocks.Next(avroSyncBytes) {
		count, countErr := binary.ReadVarint(blocks)
		size, sizeErr := binary.ReadVarint(blocks)
		if countErr != nil || sizeErr != nil || size < 0 {
			return nil, nil, errNotAvro
		}
		block, err := decompress(header["avro.codec"], blocks.Next(int(size)))
		if err != nil {
			return nil, nil, err
		}

		for range count {
			var value any
			if value, block, err = codec.NativeFromBinary(block); err != nil {
				return nil, nil, err
			}
			record, _ := value.(avroRecord)
			records = append(records, record)
		}
	}
	return header, records, nil
}

func (r *avroReader) readHeader(file []byte) (header map[string]string, blocks []byte, _ error) {
	codec, err := r.codecOf(avroHeaderSchema)
	if err != nil {
		return nil, nil, err
	}
	rest, hasMagic := bytes.CutPrefix(file, []byte(avroMagic))
	entries, rest, err := codec.NativeFromBinary(rest)
	if err != nil || !hasMagic || len(rest) < avroSyncBytes {
		return nil, nil, errNotAvro
	}

	header = map[string]string{}
	for key, value := range entries.(map[string]any) {
		header[key] = string(value.([]byte))
	}
	return header, rest[avroSyncBytes:], nil
}

func decompress(codec string, block []byte) ([]byte, error) {
	switch codec {
	case "", "null":
		return block, nil
	case "deflate":
		return io.ReadAll(flate.NewReader(bytes.NewReader(block)))
	}
	return nil, fmt.Errorf("the Avro codec %s is not supported", codec)
}

// optional returns the value of a union with null, which goavro puts into a map with one entry.
func optional(union any) any {
	entries, _ := union.(map[string]any)
	for _, value := range entries {
		return value
	}
	return nil
}
