package values

import (
	"strings"
	"testing"
	"unicode/utf8"
)

func FuzzAnyTextGivesAValidValue(f *testing.F) {
	all := readGoldenTypes(f)
	codecs := make([][]*Codec, len(all))
	for i, g := range all {
		for _, settings := range goldenModes {
			notNull := g.column
			notNull.IsNullable = false
			codecs[i] = append(codecs[i], optionsOf(f, settings).NewCodec(g.column), optionsOf(f, settings).NewCodec(notNull))
		}
		for _, value := range g.values {
			f.Add(uint8(i), value.text)
		}
	}

	f.Fuzz(func(t *testing.T, index uint8, text string) {
		for _, codec := range codecs[int(index)%len(codecs)] {
			got, err := show(t, codec, text)

			if !utf8.ValidString(got) || len(got) > 20*len(text)+200 {
				t.Errorf("%q has become %q", text, got)
			}
			if err != nil && !isFixedMessage(err) {
				t.Errorf("the error %q may quote the value", err)
			}
		}
	})
}

// isFixedMessage reports whether an error has one of the texts that don't depend on the value.
func isFixedMessage(err error) bool {
	message := err.Error()
	for _, known := range []error{
		ErrUnknownLabel, ErrInfiniteDate, errMalformed, errInvalidUTF8, ErrNotFinite, ErrNoDouble, errEmptyBit,
		ErrBitArray, ErrDimensions, errInfiniteInterval, ErrLongInterval, errLargeVector,
	} {
		message = strings.TrimSpace(strings.TrimPrefix(message, known.Error()))
	}
	return message == "" || strings.HasSuffix(message, "from 1677 to 2262; use time.precision.mode=microseconds")
}

func FuzzAnyColumnGivesAValidCodec(f *testing.F) {
	all := readGoldenTypes(f)
	var options []*Options
	for _, settings := range goldenModes {
		options = append(options, optionsOf(f, settings))
	}
	for i, g := range all {
		f.Add(uint8(i), g.column.Modifier, "'"+g.values[0].text+"'::"+g.sql)
	}
	f.Add(uint8(0), int32(noModifier), "nextval('s'::regclass)")

	f.Fuzz(func(t *testing.T, index uint8, modifier int32, expression string) {
		column := Column{Type: all[int(index)%len(all)].column.Type, Modifier: modifier, Default: expression}
		for _, o := range options {
			codec := o.NewCodec(column)

			placeholder, _ := codec.AppendUnavailable(nil)
			showField(t, codec, placeholder)
			showField(t, codec, codec.AppendAbsent(nil))
		}
	})
}
