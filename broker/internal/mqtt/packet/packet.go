package packet

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"unicode/utf8"
)

// Version is a protocol level.
type Version byte

// The versions.
const (
	V31  Version = 3
	V311 Version = 4
	V5   Version = 5
)

// Type is the type of a packet.
type Type byte

// The types.
const (
	TypeConnect Type = iota + 1
	TypeConnAck
	TypePublish
	TypePubAck
	TypePubRec
	TypePubRel
	TypePubComp
	TypeSubscribe
	TypeSubAck
	TypeUnsubscribe
	TypeUnsubAck
	TypePingReq
	TypePingResp
	TypeDisconnect
	TypeAuth
)

// TypeOf returns the type of a whole packet.
func TypeOf(packet []byte) Type { return Type(packet[0] >> 4) }

// Reason is a reason code of version 5.
type Reason byte

// The reasons that this server uses. Those from Unspecified on are failures.
const (
	Success                Reason = 0x00
	DisconnectWithWill     Reason = 0x04
	NoSubscriptionExisted  Reason = 0x11
	Unspecified            Reason = 0x80
	Malformed              Reason = 0x81
	ProtocolError          Reason = 0x82
	ImplementationError    Reason = 0x83
	UnsupportedVersion     Reason = 0x84
	ClientIDInvalid        Reason = 0x85
	BadCredentials         Reason = 0x86
	NotAuthorized          Reason = 0x87
	ServerUnavailable      Reason = 0x88
	ServerBusy             Reason = 0x89
	ServerShuttingDown     Reason = 0x8b
	BadAuthMethod          Reason = 0x8c
	KeepAliveTimeout       Reason = 0x8d
	SessionTakenOver       Reason = 0x8e
	FilterInvalid          Reason = 0x8f
	TopicInvalid           Reason = 0x90
	PacketIDNotFound       Reason = 0x92
	ReceiveMaximumExceeded Reason = 0x93
	AliasInvalid           Reason = 0x94
	TooLarge               Reason = 0x95
	QuotaExceeded          Reason = 0x97
	AdministrativeAction   Reason = 0x98
	PayloadFormatInvalid   Reason = 0x99
)

// IsFailure reports whether the reason says that something has failed.
func (r Reason) IsFailure() bool { return r >= Unspecified }

func (r Reason) String() string { return fmt.Sprintf("0x%02X", byte(r)) }

// Error is why a packet or a client is refused. Its text is meant for the client.
type Error struct {
	Reason Reason
	Text   string
}

func (e *Error) Error() string { return e.Text }

// Errorf returns an *Error.
func Errorf(reason Reason, format string, a ...any) *Error {
	return &Error{reason, fmt.Sprintf(format, a...)}
}

// Size returns the size of the packet with which some bytes begin, or 0 if they are too few to tell.
func Size(b []byte) (int, error) {
	if len(b) < 2 {
		return 0, nil
	}
	length, n := binary.Uvarint(b[1:min(len(b), 5)])
	switch {
	case n == 0 && len(b) < 5:
		return 0, nil
	case n <= 0 || n > 1 && b[n] == 0:
		return 0, Errorf(Malformed, "the remaining length has too many bytes")
	}
	return 1 + n + int(length), nil
}

// decoder reads the fields of a packet. After its first error it has no bytes left, and returns zero values.
type decoder struct {
	b       []byte
	version Version
	err     error
}

// newDecoder returns a decoder for a whole packet, which stands after the fixed header.
func newDecoder(packet []byte, v Version) decoder {
	d := decoder{b: packet[1:], version: v}
	d.varint()

	var flags byte
	switch TypeOf(packet) {
	case TypePublish:
		return d
	case TypePubRel, TypeSubscribe, TypeUnsubscribe:
		flags = 2
	}
	if packet[0]&15 != flags && !(v == V31 && packet[0]&7 == flags) { // 3.1 may mark them as duplicates
		d.fail(Malformed, "the reserved flags are wrong")
	}
	return d
}

func (d *decoder) fail(reason Reason, format string, a ...any) {
	if d.b = nil; d.err == nil {
		d.err = Errorf(reason, format, a...)
	}
}

// end returns the error, which there is also if bytes are left.
func (d *decoder) end() error {
	if len(d.b) > 0 {
		d.fail(Malformed, "bytes follow the end of the packet")
	}
	return d.err
}

func (d *decoder) take(n int) []byte {
	if n > len(d.b) {
		d.fail(Malformed, "the packet ends too early")
		return nil
	}
	taken := d.b[:n:n]
	d.b = d.b[n:]
	return taken
}

// number reads an integer of so many bytes.
func (d *decoder) number(size int) (n uint32) {
	for _, b := range d.take(size) {
		n = n<<8 | uint32(b)
	}
	return n
}

func (d *decoder) byte() byte { return byte(d.number(1)) }

func (d *decoder) varint() uint32 {
	value, n := binary.Uvarint(d.b[:min(len(d.b), 4)])
	if n <= 0 || n > 1 && d.b[n-1] == 0 {
		d.fail(Malformed, "a variable byte integer is not valid")
		return 0
	}
	d.b = d.b[n:]
	return uint32(value)
}

func (d *decoder) binary() []byte { return d.take(int(d.number(2))) }

func (d *decoder) text() []byte {
	b := d.binary()
	if !IsText(b) {
		d.fail(Malformed, "a string is not UTF-8, or has U+0000")
		return nil
	}
	return b
}

func (d *decoder) packetID() uint16 {
	id := uint16(d.number(2))
	if id == 0 {
		d.fail(Malformed, "the packet identifier is 0")
	}
	return id
}

// MaxString is the largest size of a string or of binary data.
const MaxString = 1<<16 - 1

// IsText reports whether bytes may be sent as a string.
func IsText(b []byte) bool { return len(b) <= MaxString && utf8.Valid(b) && bytes.IndexByte(b, 0) < 0 }

func appendString[T string | []byte](b []byte, s T) []byte {
	return append(binary.BigEndian.AppendUint16(b, uint16(len(s))), s...)
}

func appendHeader(b []byte, t Type, flags byte, length int) []byte {
	return binary.AppendUvarint(append(b, byte(t)<<4|flags), uint64(length))
}

func varintSize(n int) int {
	size := 1
	for ; n >= 0x80; n >>= 7 {
		size++
	}
	return size
}
