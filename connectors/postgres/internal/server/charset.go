package server

import (
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"sync"
	"unicode/utf8"
)

// Charset converts the text of a database whose encoding has characters that Unicode lacks, such as the byte 0x9D in WIN1252.
// The server stores such characters, but fails each query and each replication stream that would have to convert one. So rows
// are read in the database's own encoding, and converted here with a table that the server has computed.
type Charset struct {
	name    string
	toUTF8  map[string]string
	toOwn   map[rune]string
	lengths [256]int // of a character, by its first byte
}

// charsets has the result of readCharset for each encoding. That is the same on all servers.
var charsets sync.Map

// A statement can only survive a failed conversion in PL/pgSQL. The argument is a query for the characters to try.
const conversionsQuery = `DO $$
DECLARE own bytea; converted bytea; pairs text[] := '{}';
BEGIN
	FOR own IN %s LOOP
		BEGIN
			converted := convert(own, getdatabaseencoding(), 'UTF8');
		EXCEPTION WHEN data_exception THEN converted := NULL;
		END;
		IF converted IS NOT NULL THEN pairs := array_append(pairs, encode(own, 'hex') || ':' || encode(converted, 'hex')); END IF;
	END LOOP;
	PERFORM set_config('penstock.conversions', array_to_string(pairs, ' '), true);
END $$; SELECT current_setting('penstock.conversions')`

// readCharset returns nil if the server can convert all text by itself.
func (c *Conn) readCharset(name string) (*Charset, error) {
	if name == "UTF8" || name == "SQL_ASCII" {
		return nil, nil
	}
	if known, isKnown := charsets.Load(name); isKnown {
		return known.(*Charset), nil
	}

	s := &Charset{name: name, toUTF8: map[string]string{}, toOwn: map[rune]string{}}
	pairs, err := c.Value(fmt.Sprintf(conversionsQuery, s.planCharacters()))
	if err != nil && !c.IsBroken() { // the user may not use PL/pgSQL, so the server converts
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("reading the characters of the encoding %s: %w", name, err)
	}

	for pair := range strings.FieldsSeq(pairs) {
		ownDigits, convertedDigits, _ := strings.Cut(pair, ":")
		own, _ := hex.DecodeString(ownDigits)
		converted, _ := hex.DecodeString(convertedDigits)
		s.toUTF8[string(own)] = string(converted)
		if r, size := utf8.DecodeRune(converted); size == len(converted) {
			s.toOwn[r] = string(own)
		}
	}
	if isComplete := s.lengths[0xa1] == 1 && len(s.toUTF8) == 128; isComplete {
		s = nil
	}
	charsets.Store(name, s)
	return s, nil
}

// planCharacters sets the lengths of characters, and returns a query for all that are not ASCII. The encodings of databases have
// one byte for each character, except for those of the EUC family.
func (s *Charset) planCharacters() string {
	const euc = "(SELECT to_hex(n) FROM generate_series(161, 254) n)"
	const pairs = euc + " a(a), " + euc + " b(b)"
	isEUC := strings.HasPrefix(s.name, "EUC_")
	for first := range s.lengths {
		if s.lengths[first] = 1; isEUC && first >= utf8.RuneSelf {
			s.lengths[first] = 2
		}
	}

	digits := []string{"SELECT a || b FROM " + pairs}
	switch {
	case !isEUC:
		digits = []string{"SELECT to_hex(n) FROM generate_series(128, 255) n"}
	case s.name == "EUC_TW":
		s.lengths[0x8e], s.lengths[0x8f] = 4, 3
		digits = append(digits, "SELECT '8ea' || plane || a || b FROM generate_series(1, 7) plane, "+pairs)
	case strings.HasPrefix(s.name, "EUC_J"):
		s.lengths[0x8f] = 3
		digits = append(digits, "SELECT '8e' || a FROM "+euc+" a(a)", "SELECT '8f' || a || b FROM "+pairs)
	}
	return "SELECT decode(digits, 'hex') FROM (" + strings.Join(digits, " UNION ALL ") + ") characters(digits)"
}

// Decode returns a text in UTF-8. A character that Unicode lacks becomes a byte that is invalid in UTF-8, so that it is replaced
// and reported like any other invalid text.
func (s *Charset) Decode(text []byte) []byte {
	const invalidByte = "\xff"
	start := slices.IndexFunc(text, func(b byte) bool { return b >= utf8.RuneSelf })
	if start < 0 {
		return text
	}

	decoded := append(make([]byte, 0, 2*len(text)), text[:start]...)
	for rest := text[start:]; len(rest) > 0; {
		length := min(s.lengths[rest[0]], len(rest))
		if rest[0] < utf8.RuneSelf {
			decoded = append(decoded, rest[0])
		} else if converted, isKnown := s.toUTF8[string(rest[:length])]; isKnown {
			decoded = append(decoded, converted...)
		} else {
			decoded = append(decoded, invalidByte...)
		}
		rest = rest[length:]
	}
	return decoded
}

// DecodeName is like Decode for a name or another text of the catalog. It returns valid UTF-8.
func (s *Charset) DecodeName(name string) string {
	return strings.ToValidUTF8(string(s.Decode([]byte(name))), "\uFFFD")
}

// encode returns a statement in the database's encoding. It reports false if that lacks one of its characters, or if s is nil.
func (s *Charset) encode(statement string) (string, bool) {
	if s == nil {
		return "", false
	}

	var encoded strings.Builder
	for _, r := range statement {
		if r < utf8.RuneSelf {
			encoded.WriteRune(r)
		} else if own, isKnown := s.toOwn[r]; isKnown {
			encoded.WriteString(own)
		} else {
			return "", false
		}
	}
	return encoded.String(), true
}

func (c *Conn) setClientEncoding(name string) error {
	return c.Exec("SET client_encoding = " + QuoteText(name))
}

// queryAnyText is like query, but replaces characters that Unicode lacks. One in the comment of a column would otherwise fail
// the query for the definitions of all tables.
func (c *Conn) queryAnyText(sql string) ([][]string, error) {
	if c.Charset == nil {
		return c.query(sql)
	}

	// The server converts the statements before it runs the first, so they stay in UTF-8. After an error, the rollback
	// restores the setting.
	rows, err := c.query("SET client_encoding = " + QuoteText(c.Charset.name) + "; " + sql + "; SET client_encoding = UTF8")
	for _, row := range rows {
		for i, text := range row {
			row[i] = c.Charset.DecodeName(text)
		}
	}
	return rows, err
}

// SelectAnyText is like Select, but does not fail at a character that Unicode lacks. See [Charset.Decode].
func (c *Conn) SelectAnyText(query string, formats []int16, begin func(columns []string) error, each func(values [][]byte) error) error {
	encoded, isEncoded := c.Charset.encode(query)
	if !isEncoded {
		return c.Select(query, formats, begin, each)
	}
	if err := c.setClientEncoding(c.Charset.name); err != nil {
		return err
	}

	decodeNames := func(columns []string) error {
		if begin == nil {
			return nil
		}
		for i, name := range columns {
			columns[i] = c.Charset.DecodeName(name)
		}
		return begin(columns)
	}
	err := c.Select(encoded, formats, decodeNames, func(values [][]byte) error {
		for i, value := range values {
			if isText := formats == nil || formats[i] == 0; isText {
				values[i] = c.Charset.Decode(value)
			}
		}
		return each(values)
	})

	// If the query has failed within a transaction, the rollback restores the setting.
	if restoreErr := c.setClientEncoding("UTF8"); err == nil {
		return restoreErr
	}
	return err
}
