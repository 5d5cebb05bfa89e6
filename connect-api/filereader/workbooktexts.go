package filereader

import (
	"archive/zip"
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strconv"
	"unicode/utf16"
)

const (
	// maxSharedStrings limits their index, which takes 4 bytes for each.
	maxSharedStrings = 16 << 20

	// sharedBytesInMemory is how much of the shared strings is not moved into a temporary file.
	sharedBytesInMemory = 16 << 20
)

// sharedStrings has the texts of a workbook, which stores each once. Its cells have their indexes.
type sharedStrings struct {
	file *file
	ends []uint32 // of each text, if they are put together; maxSharedStringBytes makes them fit

	first   []byte   // the texts that end within sharedBytesInMemory
	spool   *os.File // the others; nil if there are none
	spooled *bufio.Writer
	scratch []byte
}

// readSharedStrings returns the shared strings in a file of a workbook. z is nil if the workbook has none.
func (f *file) readSharedStrings(z *zip.File) (*sharedStrings, error) {
	s := &sharedStrings{file: f}
	if z == nil {
		return s, nil
	}
	in, err := f.openXML(z, "si")
	if err != nil {
		return nil, err
	}
	defer in.content.Close()

	var text richText
	for {
		token, err := in.next()
		switch {
		case errors.Is(err, errLongElement):
			return nil, &Error{Err: f.errTooLong()}
		case err == io.EOF: //nolint:errorlint // as the decoder returns it
			return s, s.flush()
		case err != nil:
			return nil, &Error{Err: fmt.Errorf("the list of the workbook's texts is damaged: %w", err)}
		}

		if text.add(token); in.isBetween {
			if err := s.add(unescapeCharacters(text.content)); err != nil {
				return nil, err
			}
			text.content = text.content[:0]
		}
	}
}

func (s *sharedStrings) add(text []byte) (err error) {
	if len(s.ends) == maxSharedStrings {
		return errors.New("the workbook has too many different texts to be read; save its sheets as CSV")
	}
	end := s.startOf(len(s.ends)) + len(text)
	if s.ends = append(s.ends, uint32(end)); end <= sharedBytesInMemory {
		s.first = append(s.first, text...)
		return nil
	}

	if s.spool == nil {
		if s.spool, err = s.file.newSpool(); err != nil {
			return err
		}
		s.spooled = bufio.NewWriterSize(spoolWriter{s.file, s.spool}, readBytes)
	}
	_, err = s.spooled.Write(text)
	return err
}

func (s *sharedStrings) flush() error {
	if s.spool == nil {
		return nil
	}
	return s.spooled.Flush()
}

func (s *sharedStrings) startOf(index int) int {
	if index == 0 {
		return 0
	}
	return int(s.ends[index-1])
}

// text returns the text with the index that a cell has. It is valid until the next call.
func (s *sharedStrings) text(row int, index []byte) ([]byte, error) {
	i, err := strconv.Atoi(string(trim(index)))
	if err != nil || i < 0 || i >= len(s.ends) {
		return nil, &Error{Line: int64(row), Err: errors.New("the workbook is damaged: it lacks the text of a cell")}
	}

	start, end := s.startOf(i), int(s.ends[i])
	if end <= len(s.first) {
		return s.first[start:end], nil
	}
	s.scratch = slices.Grow(s.scratch[:0], end-start)[:end-start]
	_, err = s.spool.ReadAt(s.scratch, int64(start-len(s.first)))
	return s.scratch, s.file.noteSpoolError(err)
}

// richText collects a text that may have several parts, each with its own font.
type richText struct {
	content               []byte
	isInText, isInReading bool // a reading tells how to pronounce a text, and is no part of it
}

func (r *richText) add(t *xmlToken) {
	switch t.kind {
	case xmlStart:
		r.isInText, r.isInReading = string(t.content) == "t", r.isInReading || string(t.content) == "rPh"
	case xmlText:
		if r.isInText && !r.isInReading {
			r.content = append(r.content, t.content...)
		}
	case xmlEnd:
		r.isInText, r.isInReading = false, r.isInReading && string(t.content) != "rPh"
	}
}

// escapedCharacter matches a character that XML can't have, such as _x000D_, or both halves of an emoji, which some programs escape.
var escapedCharacter = regexp.MustCompile(`_x(?i:d[89ab][0-9a-f]{2})__x(?i:d[c-f][0-9a-f]{2})_|_x[0-9a-fA-F]{4}_`)

// unescapeCharacters returns the characters that a text stands for. Half of an emoji is no character, and stays as it is written.
func unescapeCharacters(text []byte) []byte {
	if !bytes.Contains(text, []byte("_x")) {
		return text
	}

	return escapedCharacter.ReplaceAllFunc(text, func(escaped []byte) []byte {
		var units []uint16
		for one := range slices.Chunk(escaped, len("_x000D_")) {
			unit, _ := strconv.ParseUint(string(one[2:6]), 16, 16) // it has matched
			units = append(units, uint16(unit))
		}
		if len(units) == 1 && utf16.IsSurrogate(rune(units[0])) {
			return escaped
		}
		return []byte(string(utf16.Decode(units)))
	})
}
