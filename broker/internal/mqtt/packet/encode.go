package packet

import "encoding/binary"

// AppendConnAck appends a CONNACK. It appends nothing if the version has no code for the reason, and just closes the connection.
func AppendConnAck(b []byte, v Version, hasSession bool, reason Reason, properties Properties) []byte {
	code := byte(reason)
	if v < V5 && reason != Success {
		switch reason {
		case UnsupportedVersion:
			code = 1
		case ClientIDInvalid:
			code = 2
		case ServerUnavailable, ServerBusy, QuotaExceeded:
			code = 3
		case BadCredentials:
			code = 4
		case NotAuthorized:
			code = 5
		default:
			return b
		}
	}

	var flags byte
	if hasSession && v != V31 {
		flags = 1
	}
	return properties.appendTo(append(appendHeader(b, TypeConnAck, 0, 2+properties.size(v)), flags, code), v)
}

// Size returns how many bytes the packet has when it is encoded.
func (p *Publish) Size(v Version) int {
	length := p.length(v)
	return 1 + varintSize(length) + length
}

func (p *Publish) length(v Version) int {
	length := 2 + len(p.Topic) + p.Properties.size(v) + len(p.Payload)
	if p.QoS > 0 {
		length += 2
	}
	return length
}

// AppendTo appends the packet.
func (p *Publish) AppendTo(b []byte, v Version) []byte {
	flags := p.QoS << 1
	if p.IsRetained {
		flags |= 1
	}
	if p.IsDuplicate {
		flags |= 8
	}

	b = appendString(appendHeader(b, TypePublish, flags, p.length(v)), p.Topic)
	if p.QoS > 0 {
		b = binary.BigEndian.AppendUint16(b, p.PacketID)
	}
	return append(p.Properties.appendTo(b, v), p.Payload...)
}

// AppendAck appends a PUBACK, PUBREC, PUBREL or PUBCOMP. Only version 5 has the reason.
func AppendAck(b []byte, v Version, t Type, packetID uint16, reason Reason) []byte {
	var flags byte
	if t == TypePubRel {
		flags = 2
	}
	if v < V5 || reason == Success {
		return binary.BigEndian.AppendUint16(appendHeader(b, t, flags, 2), packetID)
	}
	return append(binary.BigEndian.AppendUint16(appendHeader(b, t, flags, 3), packetID), byte(reason))
}

// AppendSubAck appends a SUBACK or an UNSUBACK. In a SUBACK, the reason for a filter that is accepted is its QoS.
func AppendSubAck(b []byte, v Version, t Type, packetID uint16, reasons []Reason) []byte {
	if v < V5 && t == TypeUnsubAck {
		reasons = nil
	}

	var none Properties
	b = binary.BigEndian.AppendUint16(appendHeader(b, t, 0, 2+none.size(v)+len(reasons)), packetID)
	b = none.appendTo(b, v)
	for _, reason := range reasons {
		if v < V5 {
			reason = min(reason, Unspecified)
		}
		b = append(b, byte(reason))
	}
	return b
}

// AppendPingResp appends a PINGRESP.
func AppendPingResp(b []byte) []byte { return appendHeader(b, TypePingResp, 0, 0) }

// AppendDisconnect appends a DISCONNECT. Before version 5 a server sends none.
func AppendDisconnect(b []byte, v Version, reason Reason, properties Properties) []byte {
	if v < V5 {
		return b
	}
	return properties.appendTo(append(appendHeader(b, TypeDisconnect, 0, 1+properties.size(v)), byte(reason)), v)
}
