package values

import (
	"bytes"
	"compress/flate"
	"encoding/hex"
	"fmt"
	"io"
	"net/netip"
	"strconv"

	"github.com/penstockio/penstock/connectors/internal/relational/types"
)

// inflater decompresses the values of COMPRESSED columns, and reuses its memory.
type inflater struct {
	input  bytes.Reader
	flate  io.ReadCloser
	output bytes.Buffer
}

// wrap returns a decoder that decompresses a value and passes it on.
func (f *inflater) wrap(decode decoder) decoder {
	return func(dst, raw []byte) ([]byte, error) {
		plain, err := f.inflate(raw)
		if err != nil {
			return nil, fmt.Errorf("decompressing the value: %w", err)
		}
		return decode(dst, plain)
	}
}

// inflate returns the content of a value. The first byte has four bits for the method, one bit that says that zlib's
// header is left out, and three bits for the size of the original length, which follows.
func (f *inflater) inflate(raw []byte) ([]byte, error) {
	const methodNone, methodZlib, zlibHeaderSize = 0, 8, 2
	if len(raw) == 0 {
		return nil, nil
	}

	header, in := raw[0], cursor{rest: raw[1:]}
	if header>>4 == methodNone {
		return in.rest, nil
	}

	length := int64(bigEndian(in.take(uint64(header & 7))))
	if header&8 == 0 {
		in.take(zlibHeaderSize)
	}
	if header>>4 != methodZlib || header&7 > 4 || in.err != nil {
		return nil, errMalformed
	}

	f.input.Reset(in.rest)
	if resetter, ok := f.flate.(flate.Resetter); !ok {
		f.flate = flate.NewReader(&f.input)
	} else if err := resetter.Reset(&f.input, nil); err != nil {
		return nil, err
	}

	f.output.Reset()
	size, err := f.output.ReadFrom(io.LimitReader(f.flate, length+1))
	if err != nil || size != length {
		return nil, errMalformed
	}
	return f.output.Bytes(), nil
}

// decodeIdentifier reads a UUID, INET4 or INET6, whose trailing zeros the log has cut, and appends it as text.
func (c *column) decodeIdentifier(dst, raw []byte) ([]byte, error) {
	var padded [16]byte
	size := len(padded)
	if c.Type == "inet4" {
		size = 4
	}
	if copy(padded[:size], raw) < len(raw) {
		return nil, errMalformed
	}

	dst, start := types.BeginBytes(dst)
	switch c.Type {
	case "uuid":
		dst = appendUUID(dst, padded[:])
	case "inet4":
		dst = appendInet4(dst, padded[:size])
	default:
		dst = appendInet6(dst, padded[:])
	}
	return types.EndBytes(dst, start), nil
}

func appendUUID(dst, raw []byte) []byte {
	for _, size := range [...]int{4, 2, 2, 2} {
		dst, raw = append(hex.AppendEncode(dst, raw[:size]), '-'), raw[size:]
	}
	return hex.AppendEncode(dst, raw)
}

func appendInet4(dst, raw []byte) []byte {
	return netip.AddrFrom4([4]byte(raw)).AppendTo(dst)
}

// appendInet6 appends an address as MariaDB shows it. Unlike netip, MariaDB shortens a single group of zeros too, and
// writes an address that is compatible with IPv4 with dots.
func appendInet6(dst, raw []byte) []byte {
	var groups [8]uint64
	var gapStart, gapEnd, zerosStart int // the gap is the first of the longest runs of zeros
	for i := range groups {
		groups[i] = bigEndian(raw[2*i : 2*i+2])
		if groups[i] != 0 {
			zerosStart = i + 1
		} else if i+1-zerosStart > gapEnd-gapStart {
			gapStart, gapEnd = zerosStart, i+1
		}
	}

	switch {
	case gapStart == 0 && gapEnd == 6:
		return appendInet4(append(dst, "::"...), raw[12:])
	case gapStart == 0 && gapEnd == 5 && groups[5] == 0xffff:
		return appendInet4(append(dst, "::ffff:"...), raw[12:])
	case gapEnd > 0:
		dst = append(appendHexGroups(dst, groups[:gapStart]), "::"...)
	}
	return appendHexGroups(dst, groups[gapEnd:])
}

func appendHexGroups(dst []byte, groups []uint64) []byte {
	for i, group := range groups {
		if i > 0 {
			dst = append(dst, ':')
		}
		dst = strconv.AppendUint(dst, group, 16)
	}
	return dst
}
