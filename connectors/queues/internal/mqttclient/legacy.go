package mqttclient

import (
	"encoding/binary"
	"errors"
	"io"

	"github.com/eclipse/paho.golang/packets"
)

// appendLegacy appends a packet in the format of MQTT 3.1.1, without its properties.
func appendLegacy(dst []byte, packet packets.Packet) []byte {
	const requiredFlag = 2 // of SUBSCRIBE and PUBREL
	var first byte
	var buffer [128]byte
	var payload []byte
	header := buffer[:0]

	switch p := packet.(type) {
	case *packets.Connect:
		first = packets.CONNECT << 4
		header = append(appendString(header, p.ProtocolName), Version311, p.PackFlags())
		header = appendString(binary.BigEndian.AppendUint16(header, p.KeepAlive), p.ClientID)
		if p.UsernameFlag {
			header = appendString(header, p.Username)
		}
		if p.PasswordFlag {
			header = appendString(header, string(p.Password))
		}
	case *packets.Subscribe:
		first, header = packets.SUBSCRIBE<<4|requiredFlag, binary.BigEndian.AppendUint16(header, p.PacketID)
		for _, s := range p.Subscriptions {
			header = append(appendString(header, s.Topic), s.QoS)
		}
	case *packets.Publish:
		first, header, payload = packets.PUBLISH<<4|p.QoS<<1, appendString(header, p.Topic), p.Payload
		if p.Retain {
			first |= 1
		}
		if p.QoS > 0 {
			header = binary.BigEndian.AppendUint16(header, p.PacketID)
		}
	case *packets.Puback:
		first, header = packets.PUBACK<<4, binary.BigEndian.AppendUint16(header, p.PacketID)
	case *packets.Pubrel:
		first, header = packets.PUBREL<<4|requiredFlag, binary.BigEndian.AppendUint16(header, p.PacketID)
	case *packets.Pingreq:
		first = packets.PINGREQ << 4
	case *packets.Disconnect:
		first = packets.DISCONNECT << 4
	}

	dst = binary.AppendUvarint(append(dst, first), uint64(len(header)+len(payload)))
	return append(append(dst, header...), payload...)
}

func appendString(dst []byte, s string) []byte {
	return append(binary.BigEndian.AppendUint16(dst, uint16(len(s))), s...)
}

// connackReasons has the reason codes of version 5 for the return codes of 3.1.1.
var connackReasons = [...]byte{
	packets.ConnackSuccess, packets.ConnackUnsupportedProtocolVersion, packets.ConnackInvalidClientID,
	packets.ConnackServerUnavailable, packets.ConnackBadUsernameOrPassword, packets.ConnackNotAuthorized,
}

var errMalformed = errors.New("the broker has sent a packet that is malformed or unexpected")

// readLegacy reads a packet of MQTT 3.1.1, and returns it as one of version 5.
func readLegacy(r io.Reader, headerSize, size int) (packets.Packet, error) {
	whole := make([]byte, headerSize+size)
	if _, err := io.ReadFull(r, whole); err != nil {
		return nil, err
	}
	kind, flags, rest := whole[0]>>4, whole[0]&0xF, whole[headerSize:]
	if kind == packets.PINGRESP {
		return &packets.Pingresp{}, nil
	}
	if len(rest) < 2 {
		return nil, errMalformed
	}

	id, none := binary.BigEndian.Uint16(rest), &packets.Properties{}
	switch kind {
	case packets.CONNACK:
		if int(rest[1]) < len(connackReasons) {
			return &packets.Connack{
				SessionPresent: rest[0]&1 != 0,
				ReasonCode:     connackReasons[rest[1]],
				Properties:     none,
			}, nil
		}
	case packets.SUBACK:
		return &packets.Suback{PacketID: id, Reasons: rest[2:], Properties: none}, nil
	case packets.PUBACK:
		return &packets.Puback{PacketID: id}, nil
	case packets.PUBREC:
		return &packets.Pubrec{PacketID: id}, nil
	case packets.PUBCOMP:
		return &packets.Pubcomp{PacketID: id}, nil
	case packets.PUBLISH:
		return parsePublish(&packets.Publish{
			QoS:        flags >> 1 & 3,
			Duplicate:  flags&8 != 0,
			Retain:     flags&1 != 0,
			Properties: none,
		}, rest)
	}
	return nil, errMalformed
}

func parsePublish(p *packets.Publish, rest []byte) (packets.Packet, error) {
	topicEnd := 2 + int(binary.BigEndian.Uint16(rest))
	payloadStart := topicEnd + 2*int(min(p.QoS, 1))
	if len(rest) < payloadStart {
		return nil, errMalformed
	}

	p.Topic, p.Payload = string(rest[2:topicEnd]), rest[payloadStart:]
	if p.QoS > 0 {
		p.PacketID = binary.BigEndian.Uint16(rest[topicEnd:])
	}
	return p, nil
}
