package files

import (
	"fmt"
	"os"

	"github.com/penstockio/penstock/connect-api/filereader"
	"github.com/penstockio/penstock/connect-api/sourcedb"
)

// A copy may allow its source to guess the types of a text from a sample, which saves the pass over that file. A wrong guess
// pauses the table like any error of its files, and the whole copy then begins again (see [copies.Guess]). So a guess only pays
// if the file is large, and if the copy has little else to load.

const (
	// minGuessedBytes is the size from which the pass over a text takes longer than starting a copy again.
	minGuessedBytes = 32 << 20

	// usualExpansion is about how much larger a compressed text becomes.
	usualExpansion = 4

	// maxOtherShare is the part of a copy's bytes that other files may have.
	maxOtherShare = 0.1
)

// allowGuesses chooses the files of a copy whose types may be guessed.
func (s *settings) allowGuesses(tables map[sourcedb.TableID][]inboxFile) {
	if !s.guess.IsAllowed {
		return
	}

	var chosen []*inboxFile
	var allBytes, otherBytes int64
	for _, files := range tables {
		for i, f := range files {
			if allBytes += f.Size; s.isLargeText(f) {
				chosen = append(chosen, &files[i])
			} else {
				otherBytes += f.Size
			}
		}
	}

	for _, f := range chosen {
		f.mayGuess = float64(otherBytes) <= maxOtherShare*float64(allBytes)
	}
}

func (s *settings) isLargeText(f inboxFile) bool {
	size := f.Size
	if filereader.IsCompressed(f.name) {
		size *= usualExpansion
	}

	format, _ := s.FormatOf(f.name)
	return (format == filereader.CSV || format == filereader.JSONLines) && f.part == filereader.Part{} && size >= minGuessedBytes
}

// checkedPath returns the [filereader.Options.CheckedPath] of a table's file.
func (s *settings) checkedPath(id sourcedb.TableID, f inboxFile) string {
	if s.guess.Folder == "" || !s.isLargeText(f) {
		return ""
	}
	return s.profilePath(id, f)
}

// markGuess creates the file from which penstock copy learns that a failure may come from guessed types.
func (s *settings) markGuess() error {
	if err := os.WriteFile(s.guess.MarkerPath(), nil, 0o600); err != nil {
		return fmt.Errorf("writing a temporary file: %w. Free some space, or choose another --data-dir", err)
	}
	return nil
}
