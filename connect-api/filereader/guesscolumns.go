package filereader

import (
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// This file says what fits a guess (guess.go) in CSV and in JSON. In general nothing may change in the state of the pass. In CSV,
// a few counts change in most files and hardly ever matter. They may change where they can't affect the result.

// columnCount is what a stretch adds to a [columnProfile].
type columnCount struct {
	Sampled      int  `json:"sampled,omitempty"`
	AreTyped     bool `json:"typed,omitempty"` // all of those cells, or else none
	HasNullWords bool `json:"null_words,omitempty"`
}

// fits allows rows with fewer cells than in the sample. The fork has then compared its rows with a number that is too high, if
// anything, and so has missed no end of the table.
func (p *csvProfiler) fits(fork *csvProfiler) bool {
	hasNoteOnRest := fork.rows.skippedRows > 0 || fork.rows.hasSwallowedRows || totalLabel.Match(fork.lastLabel)
	if hasNoteOnRest || p.end.fewestCells == 0 || fork.end.line != p.end.line {
		return false
	}

	for i, guessed := range p.columns {
		found, isText := fork.columns[i], guessed.firstTextLine > 0

		// A column of text gets a note if most of its sampled cells are typed. Further text can't bring that about.
		if !isText || found.sampledTyped == guessed.sampledTyped && 2*guessed.sampledTyped <= guessed.sampled {
			found.sampled, found.sampledTyped = guessed.sampled, guessed.sampledTyped
		}
		if isText && p.rows.file.declaredKind(p.rows.layout.names[i]) == "" { // words such as N/A are values there
			found.hasNullWords = guessed.hasNullWords
		}
		if found != guessed {
			return false
		}
	}
	return true
}

func (p *csvProfiler) skip(s *stretch) {
	p.end.fewestCells = min(p.end.fewestCells, s.FewestCells)
	for i, count := range s.Columns {
		c := &p.columns[i]
		added := min(count.Sampled, sampleRows-c.sampled)
		if c.sampled += added; count.AreTyped {
			c.sampledTyped += added
		}
		c.hasNullWords = c.hasNullWords || count.HasNullWords
	}
}

// csvWitness is the [witness] of CSV.
type csvWitness struct {
	guessed, found csvProfiler
	values         []*plainValue // of the converter of each cell
}

func newCSVWitness(d *csvDecoder) *csvWitness {
	rows, p := &d.csvRows, d.file.Profile
	values := slices.Repeat([]*plainValue{{}}, len(p.columns))
	for i, c := range d.columns {
		if c.index >= 0 {
			values[c.index] = &d.columns[i].last
		}
	}

	end := tableEnd{line: p.guess.EndLine, fewestCells: p.guess.FewestCells}
	return &csvWitness{
		guessed: csvProfiler{rows: rows, columns: p.columns, end: end},
		found:   csvProfiler{rows: rows, columns: slices.Clone(p.columns), end: end},
		values:  values,
	}
}

func (w *csvWitness) addLast(isInVectors bool) {
	if cells := w.found.rows.splitter.cells[:len(w.values)]; isInVectors {
		w.found.addRow(cells, w.values)
	} else {
		w.found.addRow(cells, nil)
	}
}

func (w *csvWitness) conclude(s *stretch) bool {
	if !w.guessed.fits(&w.found) {
		return false
	}

	s.FewestCells, s.Columns = w.found.end.fewestCells, make([]columnCount, len(w.found.columns))
	for i, found := range w.found.columns {
		guessed := &w.guessed.columns[i]
		s.Columns[i] = columnCount{found.sampled - guessed.sampled, found.sampledTyped > guessed.sampledTyped, found.hasNullWords}
	}

	copy(w.found.columns, w.guessed.columns)
	w.found.end = w.guessed.end
	return true
}

// guessedMember is a [jsonColumn] in a guess.
type guessedMember struct {
	Schema  int         `json:"schema"` // in memberSchemas
	Numbers jsonNumbers `json:"numbers,omitzero"`
}

// memberSchemas has all that a [jsonColumn] can have. Those are compared by their addresses.
var memberSchemas = append([]*connectapi.Schema{
	emptySchema, jsonSchema, connectapi.OptionalBooleanSchema, connectapi.OptionalStringSchema, connectapi.OptionalFloat64Schema,
}, jsonNumberSchemas[:]...)

func (p *jsonProfiler) guessedMembers() (members []guessedMember) {
	for _, c := range p.columns {
		members = append(members, guessedMember{slices.Index(memberSchemas, c.schema), c.numbers})
	}
	return members
}

func (p *jsonProfiler) fits(fork *jsonProfiler) bool {
	return len(p.columns) > 0 && slices.Equal(p.columns, fork.columns)
}

func (*jsonProfiler) skip(*stretch) {}

// jsonWitness is the [witness] of JSON.
type jsonWitness struct{ guessed, found *jsonProfiler }

func newJSONWitness(d *jsonDecoder) *jsonWitness {
	p, guessed := d.file.Profile, &jsonProfiler{indexes: map[string]int{}}
	for i, m := range p.guess.Members {
		name := p.schema.Fields()[i].Name
		guessed.indexes[name] = i
		guessed.columns = append(guessed.columns, jsonColumn{name, memberSchemas[m.Schema], m.Numbers})
	}

	found := guessed.fork(nil)
	found.decoder = d
	return &jsonWitness{guessed, found}
}

func (w *jsonWitness) addLast(bool)           { w.found.addObject() }
func (w *jsonWitness) conclude(*stretch) bool { return w.guessed.fits(w.found) }
