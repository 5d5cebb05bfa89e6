package binlog

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
)

// FirstEvent is where the first event of each file begins.
const FirstEvent = 4

// Position is a place in the log of one server.
type Position struct {
	File string // such as binlog.000012
	Pos  uint64
}

// ParsePosition reads file:pos. It returns the zero position for any other text.
func ParsePosition(text string) Position {
	colon := strings.LastIndexByte(text, ':')
	pos, err := strconv.ParseUint(text[colon+1:], 10, 64)
	if colon < 0 || err != nil {
		return Position{}
	}
	return Position{File: text[:colon], Pos: pos}
}

// String returns file:pos.
func (p Position) String() string {
	return fmt.Sprintf("%s:%d", p.File, p.Pos)
}

// IsBefore reports whether p comes before o. The zero position comes before all others. For positions that a
// restart of the server may lie between, use an [Order].
func (p Position) IsBefore(o Position) bool {
	return p.Compare(o) < 0
}

// Compare orders positions like [cmp.Compare].
func (p Position) Compare(o Position) int {
	if p.File == o.File {
		return cmp.Compare(p.Pos, o.Pos)
	}
	return cmp.Compare(fileNumber(p.File), fileNumber(o.File))
}

func fileNumber(file string) uint64 {
	number, _ := strconv.ParseUint(file[strings.LastIndexByte(file, '.')+1:], 10, 64)
	return number
}

// Fingerprint identifies an event within a file. A log that was reset, or restored from a backup, uses the same names,
// positions and GTIDs again, but for events with other fingerprints.
type Fingerprint struct {
	Start    uint64 `json:"start"` // 0: there is no fingerprint
	Checksum uint32 `json:"crc"`
}

// SplitFile returns the two parts of the file's name, such as "binlog." and 12.
func (p Position) SplitFile() (base string, number uint64) {
	return baseName(p.File), fileNumber(p.File)
}
