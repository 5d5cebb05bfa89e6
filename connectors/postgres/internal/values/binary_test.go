package values

import (
	"bytes"
	"fmt"
	"testing"
)

func TestBinaryValuesGiveTheSameEventsAsTexts(t *testing.T) {
	const (
		randomTimes = "SELECT timestamp '2000-01-01' + (random() - 0.5) * 10 ^ (random() * 11) * interval '1 s'"
		rareTimes   = "'infinity', '-infinity', '4713-01-01 BC', '0001-12-31 23:59:59.999 BC', '294276-12-31 20:00', '1999-12-31 23:59:59.999999'"
	)
	s := newRandomSession(t)

	for _, c := range []struct{ sql, random, rare string }{
		{"smallint", "SELECT (random() - 0.5) * 65000", "'-32768', '32767'"},
		{"int NOT NULL", "SELECT (random() - 0.5) * 4e9", "'-2147483648', '2147483647'"},
		{"bigint", "SELECT (random() - 0.5) * 1e19", "'-9223372036854775808', '9223372036854775807'"},
		{"float8", "SELECT (random() - 0.5) * 10 ^ (random() * 600 - 300)", "'NaN', 'Infinity', '-Infinity', '-0', '5e-324'"},
		{"uuid", "SELECT md5(random()::text)::uuid", "'00000000-0000-0000-0000-000000000000', NULL"},
		{"date", randomTimes, rareTimes + ", '5874897-12-31'"},
		{"date NOT NULL", randomTimes, rareTimes},
		{"timestamp", randomTimes, rareTimes},
		{"timestamp(3) NOT NULL", randomTimes, rareTimes},
		{"timestamptz", randomTimes, rareTimes},
		{"timestamptz(0)", randomTimes, rareTimes},
	} {
		column := s.column(c.sql)
		typeName := column.Type.Name
		s.rows(fmt.Sprintf("INSERT INTO t %s FROM generate_series(1, 200); INSERT INTO t SELECT unnest(ARRAY[%s]::%s[])", c.random, c.rare, typeName))
		result := s.conn.ExecParams(t.Context(), "SELECT c, c FROM t", nil, nil, nil, []int16{0, 1}).Read()
		must(t, result.Err)

		for _, settings := range []string{"", goldenModes["nanos"], goldenModes["iso"], goldenModes["strings"], "date.infinity.mode=null"} {
			codec := optionsOf(t, settings).NewCodec(column)
			for _, row := range result.Rows {
				want, wantErr := codec.Append(nil, row[0])
				if got, err := codec.Binary.Append(nil, row[1]); !bytes.Equal(got, want) || fmt.Sprint(err) != fmt.Sprint(wantErr) {
					t.Errorf("%s %q with %q: got %x and %v, want %x and %v", c.sql, row[0], settings, got, err, want, wantErr)
					break
				}
			}
		}
	}
}
