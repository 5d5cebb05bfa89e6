package filereader

import (
	"bufio"
	"bytes"
	"compress/bzip2"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"

	"github.com/klauspost/compress/flate"
	"github.com/klauspost/compress/s2"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/settingname"
)

const (
	avroMagic     = "Obj\x01"
	avroSyncBytes = 16
)

var errLargeBlock = fmt.Errorf("a block has more than %d MiB; write the file with smaller ones", maxBlockBytes>>20)

// avroDecoder reads an object container file. goavro's reader tells no offsets, and allocates what a file asks for.
type avroDecoder struct {
	file   *file
	in     *bufio.Reader
	offset int64 // of in

	root  *avroType
	codec string
	sync  []byte

	at                Position
	rows              int64 // of the block
	block             avroInput
	compressed, plain bytes.Buffer
	expanded          int64
}

func openAvro(f *file) (decoder, error) {
	d := &avroDecoder{file: f, in: bufio.NewReaderSize(f.from(0), int(min(f.Size, readBytes)))}
	if err := d.readHeader(); err != nil {
		return nil, err
	}
	if f.From.Offset == 0 {
		return d, nil
	}

	d.offset = f.From.Offset
	d.in.Reset(f.from(d.offset))
	for skipped := (Record{}); d.at.Offset == 0 || d.at.Row < f.From.Row; skipped.reset() {
		if err := d.next(&skipped); err != nil && !isBrokenRow(err) {
			return nil, err
		}
	}
	return d, nil
}

func (d *avroDecoder) readHeader() error {
	magic, err := d.readBytes(int64(len(avroMagic)))
	if err == nil && string(magic) != avroMagic {
		return fmt.Errorf("the file is not an Avro container; check %s", settingname.Of("input.format"))
	}

	metadata := map[string]string{}
	for err == nil {
		var count int64
		if count, err = d.readLong(); count == 0 {
			break
		}
		if count < 0 { // the size of the entries follows
			count = -count
			_, err = d.readLong()
		}

		for ; count > 0 && err == nil; count-- {
			key, keyErr := d.readString()
			value, valueErr := d.readString()
			if err = errors.Join(keyErr, valueErr); key == "avro.schema" || key == "avro.codec" {
				metadata[key] = value
			}
		}
	}
	if err != nil {
		return err
	}

	sync, err := d.readBytes(avroSyncBytes)
	if err != nil {
		return err
	}
	d.sync, d.codec = bytes.Clone(sync), metadata["avro.codec"]
	d.root, err = parseAvroSchema(metadata["avro.schema"])
	return err
}

// ReadByte implements io.ByteReader. The file must not end there.
func (d *avroDecoder) ReadByte() (byte, error) {
	d.offset++
	b, err := d.in.ReadByte()
	if errors.Is(err, io.EOF) {
		err = io.ErrUnexpectedEOF
	}
	return b, err
}

func (d *avroDecoder) readLong() (int64, error) { return binary.ReadVarint(d) }

// readBytes returns bytes that are valid until its next call.
func (d *avroDecoder) readBytes(size int64) ([]byte, error) {
	if size < 0 || size > maxBlockBytes+avroSyncBytes {
		return nil, errLargeBlock
	}

	d.compressed.Reset()
	n, err := d.compressed.ReadFrom(io.LimitReader(d.in, size))
	if d.offset += n; err == nil && n < size {
		err = io.ErrUnexpectedEOF
	}
	return d.compressed.Bytes(), err
}

func (d *avroDecoder) readString() (string, error) {
	size, err := d.readLong()
	if err != nil {
		return "", err
	}
	text, err := d.readBytes(size)
	return string(text), err
}

func (d *avroDecoder) readBlock() error {
	start := d.offset
	rows, rowsErr := d.readLong()
	size, sizeErr := d.readLong()
	if err := errors.Join(rowsErr, sizeErr); err != nil {
		return err
	}
	data, err := d.readBytes(max(size, 0) + avroSyncBytes)
	if err != nil {
		return err
	}

	data, isInStep := bytes.CutSuffix(data, d.sync)
	if isInStep {
		data, err = d.decompress(data)
	}
	d.expanded += int64(len(data))
	switch {
	case errors.Is(err, errLargeBlock):
		return err
	case err != nil:
		return &Error{Err: fmt.Errorf("decompressing the block at byte %d: %w", start, err)}
	case !isInStep || rows < 0 || rows > int64(len(data)):
		return fmt.Errorf("the block at byte %d is damaged", start)
	}

	if d.rows, d.block = rows, (avroInput{Reader: connectapi.NewReader(data), limit: d.file.maxRecordBytes()}); rows > 0 {
		d.at = Position{Offset: start}
	}
	return d.file.checkExpansion(d.expanded)
}

func (d *avroDecoder) decompress(data []byte) (_ []byte, err error) {
	var in io.ReadCloser
	switch d.codec {
	case "", "null":
		return data, nil
	case "snappy":
		return decodeAvroSnappy(data)
	case "deflate":
		in = flate.NewReader(bytes.NewReader(data))
	case "bzip2":
		in = io.NopCloser(bzip2.NewReader(bytes.NewReader(data)))
	case "zstandard":
		if in, err = newZstdReader(io.MultiReader(bytes.NewReader(data))); err != nil { // a plain buffer would be decoded at once
			return nil, err
		}
	default:
		return nil, fmt.Errorf("the codec %.40q is not supported; use deflate, snappy, zstandard or bzip2", d.codec)
	}

	d.plain.Reset()
	n, err := d.plain.ReadFrom(io.LimitReader(in, maxBlockBytes-bytes.MinRead))
	if n == maxBlockBytes-bytes.MinRead {
		err = errLargeBlock
	}
	return d.plain.Bytes(), errors.Join(err, in.Close())
}

func decodeAvroSnappy(data []byte) ([]byte, error) {
	end := max(len(data)-crc32.Size, 0)
	if size, err := s2.DecodedLen(data[:end]); err == nil && size > maxBlockBytes {
		return nil, errLargeBlock
	}

	plain, err := s2.Decode(nil, data[:end])
	if err == nil && crc32.ChecksumIEEE(plain) != binary.BigEndian.Uint32(data[end:]) {
		err = errors.New("its checksum is wrong")
	}
	return plain, err
}

func (d *avroDecoder) next(r *Record) error {
	for d.rows == 0 {
		if d.offset >= d.file.Size {
			return io.EOF
		}
		if err := d.readBlock(); err != nil {
			return err
		}
	}

	in := &d.block
	for _, field := range d.root.children {
		r.endField(field.append(r.Value, in))
	}
	if err := errors.Join(in.Err(), in.err); err != nil {
		return &Error{Err: fmt.Errorf("reading record %d of the block at byte %d: %w", d.at.Row+1, d.at.Offset, err)}
	}

	d.rows--
	d.at.Row++
	if len(r.Value) > in.limit {
		return brokenRow(0, nil, fmt.Errorf("record %d of the block at byte %d: %w", d.at.Row, d.at.Offset, d.file.errTooLong()))
	}
	return nil
}

func (d *avroDecoder) schema() *connectapi.Schema { return d.root.schema }
func (d *avroDecoder) position() Position         { return d.at }
func (d *avroDecoder) close()                     {}
