package filereader

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// numberUse is what the number in a cell stands for. Only its format tells.
type numberUse int

const (
	plainNumber numberUse = iota
	dateNumber            // days since the workbook's epoch, perhaps with a time
	clockNumber           // days, shown as hours, minutes and seconds
)

var (
	// formatLiterals matches the parts of a number format that are no placeholders, such as "kg", [Red] and \-.
	formatLiterals = regexp.MustCompile(`"[^"]*"|[\\_*].|\[[^\]hms][^\]]*\]|\[magenta\]|general|e[+-]`)
	zeroPadding    = regexp.MustCompile(`^00+$`)
)

// numberFormat is what matters about the format of a cell.
type numberFormat struct {
	use    numberUse
	digits int // to which zeros fill a code, such as a postal code
}

// parseNumberFormat returns the format with an id. custom has the codes of those that the workbook defines.
func parseNumberFormat(id int, custom map[int]string) numberFormat {
	switch { // ECMA-376, part 1, 18.8.30
	case 18 <= id && id <= 21, 32 <= id && id <= 35, 45 <= id && id <= 47:
		return numberFormat{use: clockNumber}
	case 14 <= id && id <= 22, 27 <= id && id <= 36, 50 <= id && id <= 58:
		return numberFormat{use: dateNumber}
	case id <= 4, 9 <= id && id <= 13, 37 <= id && id <= 62, 67 <= id && id <= 81:
		return numberFormat{}
	}

	switch code := formatLiterals.ReplaceAllString(strings.ToLower(custom[id]), ""); {
	case strings.ContainsAny(code, "yd"):
		return numberFormat{use: dateNumber}
	case strings.ContainsAny(code, "hs["):
		return numberFormat{use: clockNumber}
	case strings.Contains(code, "m"):
		return numberFormat{use: dateNumber}
	case zeroPadding.MatchString(code):
		return numberFormat{digits: len(code)}
	}
	return numberFormat{}
}

// cellSpeller writes the cells of a workbook as those of CSV. It never rounds as their formats do.
type cellSpeller struct {
	isFrom1904 bool
	formats    []numberFormat // by style
}

func (w *workbook) newCellSpeller() (*cellSpeller, error) {
	type format struct {
		ID   int    `xml:"numFmtId,attr"`
		Code string `xml:"formatCode,attr"`
	}
	var styles struct {
		Custom  []format `xml:"numFmts>numFmt"`
		OfCells []format `xml:"cellXfs>xf"`
	}
	if err := decodeXML(w.styles, &styles); err != nil && w.styles != nil && !errors.Is(err, io.EOF) { // it need not have styles
		return nil, &Error{Err: fmt.Errorf("the workbook is damaged: %w", err)}
	}

	codes, formats := map[int]string{}, map[int]numberFormat{}
	for _, custom := range styles.Custom {
		codes[custom.ID] = custom.Code
	}

	s := &cellSpeller{isFrom1904: w.isFrom1904}
	for _, style := range styles.OfCells {
		if _, isKnown := formats[style.ID]; !isKnown {
			formats[style.ID] = parseNumberFormat(style.ID, codes)
		}
		s.formats = append(s.formats, formats[style.ID])
	}
	return s, nil
}

func (s *cellSpeller) formatOf(style int) numberFormat {
	if style < 0 || style >= len(s.formats) {
		return numberFormat{}
	}
	return s.formats[style]
}

// append appends a cell. The value of a shared string must be its text.
func (s *cellSpeller) append(dst []byte, c sheetCell) []byte {
	switch text := c.value; {
	case c.kind == booleanCell:
		return strconv.AppendBool(dst, string(text) == "1" || string(text) == "true")
	case len(text) == 0:
		return dst
	case c.kind == numberCell:
		if number, err := strconv.ParseFloat(string(text), 64); err == nil {
			return s.appendNumber(dst, s.formatOf(c.style), number, text)
		}
	}

	dst = append(dst, '"')
	for part := range bytes.SplitAfterSeq(c.value, []byte{'"'}) {
		if dst = append(dst, part...); bytes.HasSuffix(part, []byte{'"'}) {
			dst = append(dst, '"')
		}
	}
	return append(dst, '"')
}

func (s *cellSpeller) appendNumber(dst []byte, format numberFormat, number float64, text []byte) []byte {
	const lastDay, floatDigits = 2_958_465, 15 // 9999-12-31
	unsigned := bytes.TrimPrefix(text, []byte{'-'})
	isInteger := countDigits(unsigned) == len(unsigned)

	switch {
	case format.use == dateNumber && number >= 0 && number < lastDay+1:
		return s.appendDate(dst, number)
	case format.use == clockNumber && math.Abs(number) < lastDay:
		return appendClock(dst, number)
	case isInteger && number >= 0 && len(text) < format.digits:
		return fmt.Appendf(dst, `"%0*s"`, format.digits, text)
	case isInteger:
		return append(dst, text...)
	}

	// A number that someone has typed becomes a decimal. The result of a division has more digits, and stays a float.
	plain := strconv.AppendFloat(dst, number, 'f', -1, 64)
	if len(bytes.TrimLeft(plain[len(dst):], "-0")) <= floatDigits+1 {
		return plain
	}
	return strconv.AppendFloat(dst, number, 'E', -1, 64)
}

const microsPerDay = 24 * 60 * 60 * 1_000_000

// microsOf returns the microseconds in some days. A float has about that precision for a date, and less if a program has stored
// only 15 digits. So the result is a whole number of milliseconds if the stored number can't be told from that.
func microsOf(days float64) int64 {
	whole, fraction := math.Modf(days)
	micros := fraction * microsPerDay
	rounded := 1000 * math.Round(micros/1000)

	if math.Abs(micros-rounded) >= 1 {
		short, _ := strconv.ParseFloat(strconv.FormatFloat(whole+rounded/microsPerDay, 'e', 14, 64), 64)
		if short != days {
			rounded = math.Round(micros)
		}
	}
	return int64(whole)*microsPerDay + int64(rounded)
}

func (s *cellSpeller) appendDate(dst []byte, days float64) []byte {
	epoch := time.Date(1899, time.December, 30, 0, 0, 0, 0, time.UTC)
	if s.isFrom1904 {
		epoch = time.Date(1904, time.January, 1, 0, 0, 0, 0, time.UTC)
	} else if days < 60 { // Excel counts a 29 February 1900
		days++
	}

	micros := microsOf(days)
	layout := "2006-01-02 15:04:05.999999"
	if micros%microsPerDay == 0 {
		layout = time.DateOnly
	}
	return time.UnixMicro(epoch.UnixMicro()+micros).UTC().AppendFormat(dst, layout)
}

// appendClock appends a time of day, or a duration with any number of hours.
func appendClock(dst []byte, days float64) []byte {
	if days < 0 {
		dst = append(dst, '-')
	}
	micros := microsOf(math.Abs(days))
	millis := micros / 1000
	dst = fmt.Appendf(dst, "%02d:%02d:%02d", millis/3_600_000, millis/60_000%60, millis/1000%60)
	if micros%1000 != 0 {
		dst = fmt.Appendf(dst, ".%06d", micros%1_000_000)
	} else if millis%1000 != 0 {
		dst = fmt.Appendf(dst, ".%03d", millis%1000)
	}
	return dst
}
