package packet

import (
	"bytes"
	"errors"
	"testing"

	"github.com/eclipse/paho.golang/packets"
)

func encodedByPaho(t testing.TB) (all [][]byte) {
	user := []packets.User{{Key: "k", Value: "v"}}
	for _, p := range []packets.Packet{
		&packets.Connect{
			ProtocolName: "MQTT", ProtocolVersion: 5, ClientID: "id", KeepAlive: 60, UsernameFlag: true, Username: "u",
			WillFlag: true, WillTopic: "w", WillQOS: 1, WillProperties: &packets.Properties{WillDelayInterval: new(uint32(5))},
			Properties: &packets.Properties{SessionExpiryInterval: new(uint32(7)), User: user},
		},
		&packets.Publish{Topic: "a/b", QoS: 1, PacketID: 3, Payload: []byte("x"), Properties: &packets.Properties{ContentType: "c", User: user}},
		&packets.Subscribe{
			PacketID:      4,
			Subscriptions: []packets.SubOptions{{Topic: "a/#", QoS: 2, NoLocal: true}},
			Properties:    &packets.Properties{SubscriptionIdentifier: new(300)},
		},
		&packets.Unsubscribe{PacketID: 5, Topics: []string{"a"}, Properties: &packets.Properties{}},
		&packets.Pubrel{PacketID: 6, ReasonCode: 0x92, Properties: &packets.Properties{ReasonString: "why"}},
		&packets.Disconnect{ReasonCode: 4, Properties: &packets.Properties{SessionExpiryInterval: new(uint32(1))}},
		&packets.Pingreq{},
	} {
		var b bytes.Buffer
		if _, err := p.WriteTo(&b); err != nil {
			t.Fatal(err)
		}
		all = append(all, b.Bytes())
	}
	return all
}

func decode(t *testing.T, b []byte, v Version) (err error) {
	switch TypeOf(b) {
	case TypeConnect:
		_, err = DecodeConnect(b)
	case TypePublish:
		var p Publish
		if p, err = DecodePublish(b, v, ""); err == nil && (!bytes.Equal(p.AppendTo(nil, v), b) || p.Size(v) != len(b)) {
			t.Errorf("%x is encoded again as %x", b, p.AppendTo(nil, v))
		}
	case TypeSubscribe, TypeUnsubscribe:
		_, err = DecodeSubscribe(b, v, 10)
	case TypeDisconnect:
		_, _, err = DecodeDisconnect(b, v)
	case TypePingReq:
		err = DecodePing(b)
	default:
		_, _, err = DecodeAck(b, v)
	}
	return err
}

func TestPacketsOfAnotherImplementation(t *testing.T) {
	all := encodedByPaho(t)
	for _, b := range all {
		if size, _ := Size(b); size != len(b) || decode(t, b, V5) != nil {
			t.Errorf("%x has the size %d and the error %v", b, size, decode(t, b, V5))
		}
	}

	c, _ := DecodeConnect(all[0])
	if c.Properties.Number(SessionExpiry, 0) != 7 || c.Will.Properties.Number(WillDelay, 0) != 5 || c.Will.QoS != 1 || c.Password != nil {
		t.Errorf("the CONNECT is %+v", c)
	}
	if s, _ := DecodeSubscribe(all[2], V5, 1); s.Identifier != 300 || s.Filters[0] != (Filter{"a/#", 6}) {
		t.Errorf("the SUBSCRIBE is %+v", s)
	}
}

// FuzzDecode checks that every error has a code, and that a PUBLISH which is accepted has only one encoding.
func FuzzDecode(f *testing.F) {
	for _, b := range encodedByPaho(f) {
		for end := 2; end <= len(b); end++ {
			f.Add(append([]byte{b[0], byte(end - 2)}, b[2:end]...))
		}
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		size, err := Size(b)
		if err != nil || size == 0 || size > len(b) {
			return
		}
		for _, v := range []Version{V31, V311, V5} {
			err := decode(t, b[:size], v)
			if e, hasCode := errors.AsType[*Error](err); err != nil && (!hasCode || !e.Reason.IsFailure()) {
				t.Errorf("the error is %v", err)
			}
		}
	})
}
