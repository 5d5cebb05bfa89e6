package wire

import (
	"bytes"
	"compress/zlib"
	"encoding/binary"
	"errors"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

func randomText(random *rand.Rand) string {
	alphabet := []rune("ab1 \"\\\x01\x02\n订😀")
	text := make([]rune, random.IntN(8))
	for i := range text {
		text[i] = alphabet[random.IntN(len(alphabet))]
	}
	return string(text)
}

func randomFrame(random *rand.Rand) Frame {
	f := Frame{
		Code:     random.IntN(1 << 15),
		Version:  random.IntN(1 << 15),
		Opaque:   int32(random.Uint32()),
		Flag:     random.Int32N(4),
		Remark:   randomText(random),
		Language: "OTHER",
		Fields:   Fields{},
		Body:     []byte(randomText(random)),
		IsBinary: random.IntN(2) == 0,
	}
	for range random.IntN(10) {
		f.Fields[randomText(random)] = randomText(random)
	}
	return f
}

func encode(f *Frame) []byte { return append(f.AppendHeader(nil), f.Body...) }

func TestFramesAreDecodedAsTheyWereEncoded(t *testing.T) {
	tier.In(t, tier.Quick, tier.Seeds)
	random := rand.New(rand.NewPCG(testenv.Seed(t), 0))
	for range 2000 {
		want := randomFrame(random)

		got, err := Decode(encode(&want))

		if err != nil || !reflect.DeepEqual(got, want) {
			t.Fatalf("got %+v and %v, want %+v", got, err, want)
		}
	}
}

// A damaged frame is refused, or else it is a frame that survives another round trip.
func TestDamagedInputNeverPanics(t *testing.T) {
	tier.In(t, tier.Quick, tier.Seeds)
	random := rand.New(rand.NewPCG(testenv.Seed(t), 1))
	refused := 0
	for range 20_000 {
		f := randomFrame(random)
		data := encode(&f)
		for range 1 + random.IntN(3) {
			data[random.IntN(len(data))] = []byte{0, 0x7f, 0x80, 0xff, byte(random.Uint32())}[random.IntN(5)]
		}
		if random.IntN(4) == 0 {
			data = data[:4+random.IntN(len(data)-3)]
			binary.BigEndian.PutUint32(data, uint32(len(data)-4))
		}

		_, _ = DecodeBatch(data, 10)
		_, _ = Decompress(data, []int32{0, algorithmLZ4 << 8, algorithmZstd << 8, 7 << 8}[random.IntN(4)], 1000)
		decoded, err := Decode(data)
		if err != nil {
			refused++
			continue
		}
		if again, err := Decode(encode(&decoded)); err != nil || len(again.Fields) != len(decoded.Fields) {
			t.Fatalf("%q gives %+v, and then %+v and %v", data, decoded, again, err)
		}
	}
	if refused == 0 {
		t.Error("no frame was refused")
	}
}

func TestFieldsInJSONMayBeNumbersAndBooleans(t *testing.T) {
	header := `{"code":10,"extFields":{"queueId":3,"batch":false,"topic":"t"},"language":"CPP","opaque":7}`

	f, err := decodeJSONHeader(header)

	want := Fields{"queueId": "3", "batch": "false", "topic": "t"}
	if err != nil || f.Opaque != 7 || !reflect.DeepEqual(f.Fields, want) {
		t.Errorf("got %+v and %v", f, err)
	}
}

func TestDecompressionStopsAtItsLimit(t *testing.T) {
	var compressed bytes.Buffer
	w := zlib.NewWriter(&compressed)
	_, _ = w.Write(make([]byte, 1001)) // a buffer takes everything
	w.Close()

	plain, err := Decompress(compressed.Bytes(), Compressed, 1001)
	_, errAboveLimit := Decompress(compressed.Bytes(), Compressed, 1000)

	if len(plain) != 1001 || err != nil || errAboveLimit == nil || !strings.Contains(errAboveLimit.Error(), "1000 bytes") {
		t.Errorf("got %d bytes and %v, and above the limit %v", len(plain), err, errAboveLimit)
	}
}

func TestBodyOfEmptyLZ4FramesIsRefused(t *testing.T) {
	body := bytes.Repeat([]byte{0x02, 0x21, 0x4c, 0x18}, 100_000)

	if _, err := Decompress(body, Compressed|algorithmLZ4<<8, 1000); err == nil {
		t.Error("the body was accepted")
	}
}

func decodeJSONHeader(header string) (Frame, error) {
	return Decode(append(appendInt32(appendInt32(nil, int32(4+len(header))), int32(len(header))), header...))
}

func TestValuesOfALargeHeaderAreCountedButNotTheCommasInItsStrings(t *testing.T) {
	_, errOfValues := decodeJSONHeader(`{"extFields":{` + strings.Repeat(`"a":"",`, 1000) + `"a":""}}`)
	_, errOfCommas := decodeJSONHeader(`{"extFields":{"a":"` + strings.Repeat(`\",\\,`, 1000) + `"}}`)

	if !errors.Is(errOfValues, errManyFields) || errOfCommas != nil {
		t.Errorf("many values give %v, and many commas give %v", errOfValues, errOfCommas)
	}
}

func TestLongLanguageIsNotKept(t *testing.T) {
	f, err := decodeJSONHeader(`{"language":"` + strings.Repeat("x", 100_000) + `"}`)

	if err != nil || f.Language != "OTHER" {
		t.Errorf("got %.20q and %v", f.Language, err)
	}
}
