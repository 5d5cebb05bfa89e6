package filereader

import (
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/xuri/excelize/v2"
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

func parseNumberFormat(style *excelize.Style) numberFormat {
	if style.CustomNumFmt == nil {
		switch id := style.NumFmt; { // ECMA-376, part 1, 18.8.30
		case 18 <= id && id <= 21, 32 <= id && id <= 35, 45 <= id && id <= 47:
			return numberFormat{use: clockNumber}
		case 14 <= id && id <= 22, 27 <= id && id <= 36, 50 <= id && id <= 58:
			return numberFormat{use: dateNumber}
		}
		return numberFormat{}
	}

	switch code := formatLiterals.ReplaceAllString(strings.ToLower(*style.CustomNumFmt), ""); {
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
	book       *excelize.File
	isFrom1904 bool
	formats    map[int]numberFormat // by style
}

func newCellSpeller(book *excelize.File) (*cellSpeller, error) {
	properties, err := book.GetWorkbookProps()
	isFrom1904 := properties.Date1904 != nil && *properties.Date1904
	return &cellSpeller{book: book, isFrom1904: isFrom1904, formats: map[int]numberFormat{}}, err
}

func (s *cellSpeller) formatOf(style int) numberFormat {
	format, isKnown := s.formats[style]
	if !isKnown {
		if found, err := s.book.GetStyle(style); err == nil { // a workbook need not have styles
			format = parseNumberFormat(found)
			s.formats[style] = format
		}
	}
	return format
}

// append appends a cell whose stored value is text.
func (s *cellSpeller) append(dst []byte, c sheetCell, text string) []byte {
	switch c.kind {
	case "b":
		return strconv.AppendBool(dst, text == "1" || text == "true")
	case "", "n":
		if number, err := strconv.ParseFloat(text, 64); err == nil {
			return s.appendNumber(dst, s.formatOf(c.style), number, text)
		}
	}

	if text == "" {
		return dst
	}
	return append(append(append(dst, '"'), strings.ReplaceAll(text, `"`, `""`)...), '"')
}

func (s *cellSpeller) appendNumber(dst []byte, format numberFormat, number float64, text string) []byte {
	const lastDay, floatDigits = 2_958_465, 15 // 9999-12-31
	isInteger := countDigits([]byte(strings.TrimPrefix(text, "-"))) == len(strings.TrimPrefix(text, "-"))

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
	plain := strconv.FormatFloat(number, 'f', -1, 64)
	if len(strings.TrimLeft(plain, "-0")) <= floatDigits+1 {
		return append(dst, plain...)
	}
	return strconv.AppendFloat(dst, number, 'E', -1, 64)
}

const millisPerDay = 24 * 60 * 60 * 1000

func (s *cellSpeller) appendDate(dst []byte, days float64) []byte {
	epoch := time.Date(1899, time.December, 30, 0, 0, 0, 0, time.UTC)
	if s.isFrom1904 {
		epoch = time.Date(1904, time.January, 1, 0, 0, 0, 0, time.UTC)
	} else if days < 60 { // Excel counts a 29 February 1900
		days++
	}

	millis := int64(math.Round(days * millisPerDay))
	layout := "2006-01-02 15:04:05.999"
	if millis%millisPerDay == 0 {
		layout = time.DateOnly
	}
	return time.UnixMilli(epoch.UnixMilli()+millis).UTC().AppendFormat(dst, layout)
}

// appendClock appends a time of day, or a duration with any number of hours.
func appendClock(dst []byte, days float64) []byte {
	if days < 0 {
		dst = append(dst, '-')
	}
	millis := int64(math.Round(math.Abs(days) * millisPerDay))
	dst = fmt.Appendf(dst, "%02d:%02d:%02d", millis/3_600_000, millis/60_000%60, millis/1000%60)
	if millis%1000 != 0 {
		dst = fmt.Appendf(dst, ".%03d", millis%1000)
	}
	return dst
}
