package filereader

import (
	"fmt"
	"math"
	"path"
	"slices"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/internal/settingname"
)

// Profile is what a pass over a file has shown about its columns. It does not change.
type Profile struct {
	// Of CSV:
	names     []string
	columns   []columnProfile
	separator byte

	// Of JSON:
	schema      *connectapi.Schema
	jsonNumbers map[string]jsonNumbers

	pieces []Piece
	notes  []Note // up to the end of the pass
	guess  *guess // nil if the pass has seen all rows
}

// columnProfile records which types and spellings fit all cells of a column.
type columnProfile struct {
	hasValues, hasNullWords bool
	hasQuotedNullText       bool
	notAvailable            string // the first cell such as NA, unless the column was text by then
	isNoBoolean             bool
	point, comma            numberProfile // with that decimal mark
	moments                 momentProfile

	example     string // the first cell that has two readings
	exampleLine int64

	// These tell of a column that is text only because of a few cells.
	sampled, sampledTyped int
	firstTextLine         int64
}

type numberProfile struct {
	isRefuted          bool
	isCode             bool // it has leading zeros
	isGrouped          bool
	hasExponent        bool
	hasManyDigits      bool
	isRoundedAsFloat   bool
	hasPaddedFraction  bool // such as 1.10
	hasMixedFractions  bool // they differ in length
	wholeDigits, scale int  // the first is rounded up; see digitsLimit
}

type momentProfile struct {
	isRefuted                      bool
	isNotDayFirst, isNotMonthFirst bool
	hasTime, hasZone, lacksZone    bool
	hasShortYears, hasNanos        bool
	dependsOnOrder, isNotISO       bool
}

func profileCSV(rows *csvRows) (*Profile, error) {
	f, l := rows.file, rows.layout
	p := &csvProfiler{rows: rows, columns: make([]columnProfile, len(l.names)), areTypesGiven: f.Schema != nil}
	pass := &pass[*csvProfiler]{text: rows.text, profiler: p, hasLines: true, quote: l.quote}
	pieces, err := pass.run()
	if err != nil {
		return nil, err
	}

	if err := p.checkFooter(); err != nil {
		return nil, err
	}
	if rows.skippedRows > 0 && f.NeedsColumns {
		f.noteGuess(fmt.Sprintf("rows that have only empty cells or repeat the header are skipped (%d in %s); if they are data, "+
			"set %s to true for the first, and put quotes around the cells of the second",
			rows.skippedRows, path.Base(f.Name), nameOf("csv.keep.empty.rows")))
	}

	profile := &Profile{names: l.names, columns: p.columns, separator: l.separator, pieces: pieces, notes: slices.Clone(f.notes)}
	if pass.isGuess {
		profile.guess = &guess{SampleEnd: rows.at.Offset, FewestCells: p.end.fewestCells, EndLine: p.end.line}
	}
	return profile, nil
}

// csvProfiler is the [profiler] of CSV.
type csvProfiler struct {
	rows    *csvRows
	columns []columnProfile
	end     tableEnd

	areTypesGiven bool

	lastLabel []byte // the first cell of the last row
	lastLine  int64
}

func (p *csvProfiler) step() error {
	cells, err := p.rows.nextCells()
	if len(cells) > 0 {
		p.addRow(cells, nil)
	}
	return err
}

func (p *csvProfiler) fork(t *text) *csvProfiler {
	l := p.rows.layout
	rows := &csvRows{text: t, layout: l, splitter: splitter{dialect: l.dialect}, hasSwallowedRows: p.rows.hasSwallowedRows}
	return &csvProfiler{rows: rows, columns: slices.Clone(p.columns), end: p.end, areTypesGiven: p.areTypesGiven}
}

func (p *csvProfiler) join(fork *csvProfiler) (isChanged bool) {
	isChanged = !slices.Equal(p.columns, fork.columns) || p.end != fork.end || p.rows.hasSwallowedRows != fork.rows.hasSwallowedRows
	p.columns, p.end, p.rows.hasSwallowedRows = fork.columns, fork.end, fork.rows.hasSwallowedRows

	p.rows.skippedRows += fork.rows.skippedRows
	if fork.lastLine > 0 {
		p.lastLabel, p.lastLine = fork.lastLabel, fork.lastLine
	}
	return isChanged
}

// addRow adds the cells of a row. values may be nil, or has what is known of each already.
func (p *csvProfiler) addRow(cells []cell, values []*plainValue) {
	rows, end := p.rows, &p.end
	p.lastLabel, p.lastLine = append(p.lastLabel[:0], cells[0].text...), rows.line

	mayPassOver := values != nil && !rows.followsEmptyRow && rows.file.NullText == ""
	for i := range cells {
		column := &p.columns[i]
		if mayPassOver && column.sampled == sampleRows && column.knows(cells[i].text, values[i]) {
			end.filled++
			continue
		}

		text := trim(cells[i].text)
		if rows.file.isNullText(text) {
			column.hasQuotedNullText, text = column.hasQuotedNullText || cells[i].isQuoted, nil
		}
		wasTyped, hadValues := column.isTyped(), column.hasValues
		if rows.file.Part.Sheet != "" && cells[i].isQuoted && !isNullWord(text) { // a sheet knows which cells are text
			column.point.isRefuted, column.comma.isRefuted = true, true
		}
		column.add(text, rows.line, p.areTypesGiven)

		if len(text) > 0 {
			end.filled++
		}
		if rows.followsEmptyRow && !isNullWord(text) {
			isBesideTable := !hadValues && !rows.layout.hasName(i)
			end.fitsTypedColumn = end.fitsTypedColumn || wasTyped && column.isTyped()
			end.contradictsAbove = end.contradictsAbove || wasTyped && !column.isTyped() || isBesideTable
		}
	}
	end.endRow(rows)
}

// add notes a cell. If the column's type is given, a cell that does not fit it says nothing about the spelling of the others.
func (c *columnProfile) add(text []byte, line int64, isTypeGiven bool) {
	if isNullWord(text) {
		c.hasNullWords = c.hasNullWords || len(text) > 0
		if c.notAvailable == "" && c.firstTextLine == 0 && isNotAvailable(text) {
			c.notAvailable = string(text)
		}
		return
	}
	if c.sampled == sampleRows && !isTypeGiven && c.learnsNothingFrom(text) {
		return
	}

	c.hasValues = true

	if !c.isNoBoolean {
		_, isBoolean := parseBoolean(text)
		c.isNoBoolean = !isBoolean
	}
	if isTypeGiven && isNumber(text) || !isTypeGiven && (!c.point.isRefuted || !c.comma.isRefuted) {
		c.addNumber(text)
	}
	if isTypeGiven || !c.moments.isRefuted {
		c.moments.add(text)
	}

	if c.firstTextLine == 0 && c.isNoBoolean && c.point.isRefuted && c.comma.isRefuted && c.moments.isRefuted {
		c.firstTextLine = line
	}
	if c.sampled < sampleRows {
		if c.sampled++; isNumber(text) || isMoment(text) {
			c.sampledTyped++
		}
	}
	if c.exampleLine == 0 && (c.hasTwoNumbers() || c.moments.dependsOnOrder) {
		c.example, c.exampleLine = fmt.Sprintf("%.40s", text), line
	}
}

// learnsNothingFrom is a quick test for the usual cells: any in a column of text, and a plain number that is no longer than
// those before it.
func (c *columnProfile) learnsNothingFrom(text []byte) bool {
	if c.firstTextLine != 0 || c.point.isRefuted {
		return c.firstTextLine != 0
	}

	_, whole, fraction := parsePlain(text)
	return c.knowsNumber(text, whole, fraction)
}

// knows is like learnsNothingFrom for a cell that a converter has seen. It reports false for one that is empty or null.
func (c *columnProfile) knows(text []byte, v *plainValue) bool {
	switch m := &c.moments; {
	case c.firstTextLine != 0:
		return !isNullWord(text) && isVisible(text[0]) && isVisible(text[len(text)-1])
	case v.isMoment:
		return !m.isRefuted && (m.hasTime || !v.hasTime) && (v.hasZone && m.hasZone || !v.hasZone && m.lacksZone)
	}
	return !c.point.isRefuted && c.knowsNumber(text, v.whole, v.fraction)
}

// knowsNumber reports whether the column has had a number like a plain one with so many digits.
func (c *columnProfile) knowsNumber(text []byte, whole, fraction int) bool {
	p := &c.point
	isKnown := whole > 0 && whole <= p.wholeDigits && fraction <= p.scale
	if fraction > 0 {
		isFirstShorter := fraction < p.scale && !p.hasMixedFractions
		isFirstPadded := !p.hasPaddedFraction && fraction > 1 && text[len(text)-1] == '0'
		isKnown = isKnown && !isFirstShorter && !isFirstPadded
	}
	if whole+fraction > table.DoubleDigits && (!p.hasManyDigits || !p.isRoundedAsFloat && !isFloat(text)) {
		return false
	}
	return isKnown && (c.comma.isRefuted || fraction == 0 && whole <= c.comma.wholeDigits) && c.moments.isRefuted
}

func (c *columnProfile) addNumber(text []byte) {
	if countDigits(text) == len(text) { // most numbers are the same with either mark
		n := number{whole: text, wholeDigits: len(text)}
		c.point.add(&n, true)
		c.comma.add(&n, true)
		return
	}

	if !c.point.isRefuted {
		n, ok := parseNumber(text, '.')
		c.point.add(&n, ok)
	}
	if !c.comma.isRefuted {
		n, ok := parseNumber(text, ',')
		c.comma.add(&n, ok)
	}
}

// hasTwoNumbers reports whether the cells are other numbers with a decimal point than with a decimal comma, as 1.234 is.
func (c *columnProfile) hasTwoNumbers() bool {
	return !c.point.isRefuted && !c.comma.isRefuted && c.point.scale+c.comma.scale > 0
}

func (p *numberProfile) add(n *number, ok bool) {
	if p.isRefuted = p.isRefuted || !ok; p.isRefuted {
		return
	}
	p.isCode = p.isCode || n.hasLeadingZero()
	p.isGrouped = p.isGrouped || n.isGrouped()
	p.hasExponent = p.hasExponent || len(n.exponent) > 0
	p.hasManyDigits = p.hasManyDigits || n.wholeDigits+len(n.fraction) > table.DoubleDigits && n.hasManyDigits()
	p.isRoundedAsFloat = p.isRoundedAsFloat || n.isRoundedAsFloat()
	if size := len(n.fraction); size > 0 {
		p.hasPaddedFraction = p.hasPaddedFraction || size > 1 && n.fraction[size-1] == '0'
		p.hasMixedFractions = p.hasMixedFractions || p.scale > 0 && size != p.scale
	}
	p.wholeDigits, p.scale = max(p.wholeDigits, digitsLimit(n.wholeDigits)), max(p.scale, len(n.fraction))
}

// digitsLimit rounds a number of digits up to the most that gives the same type. So ids that grow do not change a profile.
func digitsLimit(digits int) int {
	switch {
	case digits <= table.DoubleDigits:
		return table.DoubleDigits
	case digits <= maxInt64Digits:
		return maxInt64Digits
	}
	return math.MaxInt32
}

// schema returns the type that holds the numbers, or nil if they are better kept as text.
func (p *numberProfile) schema() *connectapi.Schema {
	switch {
	case p.isRefuted, p.isCode, p.hasExponent && p.isRoundedAsFloat:
		return nil
	case p.hasExponent:
		return connectapi.OptionalFloat64Schema
	case p.scale == 0 && p.wholeDigits <= maxInt64Digits:
		return connectapi.OptionalInt64Schema
	case p.scale == 0, p.wholeDigits > maxInt64Digits, p.scale > maxDecimalDigits-maxInt64Digits:
		return nil
	}

	s, _ := decimalSchema(maxDecimalDigits, p.scale) // the scale is valid
	return s
}

// mayBeVersions reports whether zeros at the ends of the fractions may matter, as in 1.1 and 1.10. A program that writes numbers
// gives all fractions one length, or drops those zeros.
func (p *numberProfile) mayBeVersions() bool {
	return p.hasPaddedFraction && p.hasMixedFractions && p.isShapedLikeVersions()
}

func (p *numberProfile) isShapedLikeVersions() bool {
	const longestPart = 3
	return p.scale <= longestPart && !p.isGrouped && !p.hasExponent
}

// mayKeepVersions reports whether a column with a decimal mark may stay text, since nobody has said that it has numbers.
func (f *file) mayKeepVersions(column string, mark byte) bool {
	return mark == '.' && f.declaredKind(column) == "" && f.DecimalMark != "point"
}

// NoteOfVersions returns the warning about a column that stays text because of [Extent.MayHaveVersions].
func NoteOfVersions(column string) Note {
	return Note{IsGuess: true, Text: fmt.Sprintf("column %.100q stays text, since it may have versions such as 1.1 and 1.10; "+
		"if it has numbers, set %s to point", column, settingname.Of("csv.decimal.separator"))}
}

func (p *momentProfile) add(text []byte) {
	m, ok := parseMoment(text)
	mayBeDayFirst := ok && m.exists(false)
	mayBeMonthFirst := mayBeDayFirst
	if m.isUnordered {
		mayBeMonthFirst = ok && m.exists(true)
	}
	if !mayBeDayFirst && !mayBeMonthFirst {
		p.isRefuted = true
		return
	}

	p.isNotDayFirst, p.isNotMonthFirst = p.isNotDayFirst || !mayBeDayFirst, p.isNotMonthFirst || !mayBeMonthFirst
	p.hasTime = p.hasTime || m.hasTime
	p.hasZone, p.lacksZone = p.hasZone || m.hasZone, p.lacksZone || !m.hasZone
	p.hasShortYears = p.hasShortYears || m.isShortYear
	p.hasNanos = p.hasNanos || m.clock%time.Microsecond != 0
	p.isNotISO = p.isNotISO || !isISO(text)
	p.dependsOnOrder = p.dependsOnOrder || m.isUnordered && m.day != m.month
}

// schemaOf returns the type of a column.
func (p *Profile) schemaOf(f *file, column int) *connectapi.Schema {
	c, isDeclared := &p.columns[column], f.declaredKind(p.names[column]) != ""
	staysText := func(why string) *connectapi.Schema {
		isUnwanted := isDeclared && c.firstTextLine > 0
		f.addNote(Note{Text: fmt.Sprintf("column %.100q stays text, since %s", p.names[column], why), IsGuess: isUnwanted})
		return connectapi.OptionalStringSchema
	}

	switch m := c.moments; {
	case !c.hasValues && c.hasNullWords:
		return connectapi.OptionalStringSchema
	case !c.hasValues:
		return emptySchema
	case c.notAvailable != "" && c.firstTextLine == 0 && !isDeclared:
		f.noteGuess(fmt.Sprintf("column %.100q stays text, since it has the cell %s; if that stands for null, set %s to it",
			p.names[column], c.notAvailable, nameOf("csv.null.text")))
		return connectapi.OptionalStringSchema
	case !c.isNoBoolean:
		return connectapi.OptionalBooleanSchema
	case c.firstTextLine > 0 && c.sampledTyped == c.sampled && f.Part.Sheet != "" && m.isRefuted:
		return staysText("it has numbers that are stored as text")
	case c.firstTextLine > 0 && 2*c.sampledTyped > c.sampled:
		return staysText(fmt.Sprintf("line %d does not have a number or a date like its other lines", c.firstTextLine))
	case m.isRefuted:
	case m.isNotDayFirst && m.isNotMonthFirst:
		return staysText("some of its dates have the day first, and some the month")
	case m.hasShortYears:
		return staysText("its years have no century")
	case m.hasZone && m.lacksZone:
		return staysText("only some of its times have a zone")
	case m.hasNanos:
		return staysText("its times are finer than microseconds")
	case m.hasZone:
		return zonedTimestampSchema
	case m.hasTime:
		return localTimestampSchema
	default:
		return dateSchema
	}

	mark, isKnown := p.decimalMarkOf(f, c)
	numbers := c.numbersWith(mark)
	if numbers.isGrouped && numbers.scale == 0 && !isKnown && !c.hasTwoNumbers() {
		if !numbers.isRefuted {
			return staysText("its groups of digits may be no numbers; if they are, set " +
				settingname.Of("csv.decimal.separator"))
		}
		return connectapi.OptionalStringSchema
	}
	showsPoint := func(other columnProfile) bool { return other.shownMark() == '.' }
	if mark == ',' && p.separator == ',' && f.DecimalMark != "comma" && slices.ContainsFunc(p.columns, showsPoint) {
		return connectapi.OptionalStringSchema // lists, such as "1,2"
	}
	if s := numbers.schema(); s != nil {
		if numbers.mayBeVersions() && f.mayKeepVersions(p.names[column], mark) {
			f.addNote(NoteOfVersions(p.names[column]))
			return connectapi.OptionalStringSchema
		}
		return s
	}
	if !numbers.isRefuted && !numbers.isCode && (numbers.scale > 0 || numbers.hasExponent) { // long integers are rather ids
		f.noteOverlongNumbers(p.names[column])
	}
	return connectapi.OptionalStringSchema
}

// noteOverlongNumbers warns of a column that has only numbers, and stays text.
func (f *file) noteOverlongNumbers(column string) {
	if f.declaredKind(column) == "" {
		f.noteGuess(fmt.Sprintf("column %.100q stays text, since its numbers have too many digits. To get numbers, choose a decimal "+
			"for it with --types, or with types in a pipeline file", column))
	}
}

func (c *columnProfile) numbersWith(mark byte) *numberProfile {
	if mark == ',' {
		return &c.comma
	}
	return &c.point
}

// shownMark returns the decimal mark that the fractions of the column leave no doubt about, or 0.
func (c *columnProfile) shownMark() byte {
	switch {
	case c.comma.isRefuted && !c.point.isRefuted && c.point.scale > 0:
		return '.'
	case c.point.isRefuted && !c.comma.isRefuted && c.comma.scale > 0:
		return ','
	}
	return 0
}

// decimalMarkOf returns the decimal mark of a column, and whether it is known from the settings or from fractions.
func (p *Profile) decimalMarkOf(f *file, c *columnProfile) (mark byte, isKnown bool) {
	switch {
	case f.DecimalMark == "point":
		return '.', true
	case f.DecimalMark == "comma":
		return ',', true
	case c.shownMark() != 0:
		return c.shownMark(), true
	}

	isShown := map[byte]bool{}
	for i := range p.columns {
		isShown[p.columns[i].shownMark()] = true
	}
	switch {
	case isShown[','] && !isShown['.']:
		return ',', true
	case isShown['.'] && !isShown[',']:
		return '.', true
	case c.point.isRefuted:
		return ',', false
	}
	return '.', p.separator == ',' && c.point.scale > 0 // that is plain CSV
}

// chooseSpelling sets the decimal mark or the date order of a column's converter. It returns an error if that is ambiguous.
func (p *Profile) chooseSpelling(f *file, column int, to *converter) error {
	c := &p.columns[column]
	isOpen := func(question, setting string) error {
		if f.isPending() {
			return nil
		}

		const message = "%s in column %.100q may have %s, and no other value tells; set %s"
		return &Error{Line: c.exampleLine, Err: fmt.Errorf(message, c.example, p.names[column], question, setting)}
	}

	if c.hasNullWords && !to.isVerbatim() {
		f.note(fmt.Sprintf("words such as NULL in column %.100q are read as null", p.names[column]))
	}

	if c.hasQuotedNullText && to.isVerbatim() && f.Part.Sheet == "" {
		f.noteGuess(fmt.Sprintf("column %.100q has %.40q in quotes, which is read as text; only without quotes is it null",
			p.names[column], f.NullText))
	}

	var isKnown bool
	switch {
	case to.kind >= dateKind:
		if to.isMonthFirst, isKnown = p.dateOrderOf(f, c); !isKnown {
			return isOpen("the day or the month first", settingname.Of("csv.date.order")+" to day-first or month-first")
		}
	case to.kind >= integerKind && to.kind <= decimalKind:
		to.decimalMark, isKnown = p.decimalMarkOf(f, c)
		isSet := f.DecimalMark == "point" || f.DecimalMark == "comma"
		remedy := settingname.Of("csv.decimal.separator") + " to point or comma"

		// Other columns are no proof of thousands, since files mix prices such as 1,50 with coordinates such as 52.520.
		if dropsMark := !isSet && c.numbersWith(to.decimalMark).scale == 0; c.hasTwoNumbers() && (!isKnown || dropsMark) {
			return isOpen("a fraction or thousands", remedy)
		}
		if p.separator == ',' && c.shownMark() == ',' && !c.comma.isGrouped && !isSet && !f.isPending() {
			return fmt.Errorf("column %.100q may have numbers with a decimal comma, or lists such as 1,2; set %s to comma "+
				"for numbers, or to point to keep the text", p.names[column], settingname.Of("csv.decimal.separator"))
		}
		if isPlainCSV := p.separator == ',' && to.decimalMark == '.'; c.hasTwoNumbers() && !isSet && !isPlainCSV {
			f.noteGuess(fmt.Sprintf("column %.100q may have fractions or thousands, and is read with %q as its decimal separator, "+
				"as other columns show; set %s to confirm or correct that",
				p.names[column], to.decimalMark, settingname.Of("csv.decimal.separator")))
		}
	}
	return nil
}

func (p *Profile) dateOrderOf(f *file, c *columnProfile) (isMonthFirst, isKnown bool) {
	m := c.moments
	switch {
	case f.DateOrder == "day-first", f.DateOrder == "month-first":
		return f.DateOrder == "month-first", true
	case !m.dependsOnOrder, m.isNotDayFirst != m.isNotMonthFirst:
		return m.isNotDayFirst, true
	}

	isDayShown, isMonthShown := false, false
	for _, other := range p.columns {
		if o := other.moments; !o.isRefuted && !o.hasShortYears {
			isDayShown, isMonthShown = isDayShown || o.isNotMonthFirst, isMonthShown || o.isNotDayFirst
		}
	}
	if isDayShown != isMonthShown {
		f.noteGuess("some columns get the order of day and month from others; set " + settingname.Of("csv.date.order") +
			" to confirm or correct that")
		return isMonthShown, true
	}
	return false, false
}
