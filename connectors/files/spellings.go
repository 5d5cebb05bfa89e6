package files

import (
	"fmt"
	"slices"
	"strings"
	"unicode"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/filereader"
)

// aliasesOf returns the name that a table gives to each column which its files spell in several cases, such as Name and name.
// It keeps the spelling that the table had before, which may be nil. Columns that one file has side by side, or that the table
// already has side by side, stay apart.
func aliasesOf(files []*connectapi.Schema, before *connectapi.Schema) map[string]string {
	spellings, staysApart := map[string][]string{}, map[string]bool{}
	for _, s := range files {
		for _, field := range s.Fields() {
			if key := strings.ToLower(field.Name); !slices.Contains(spellings[key], field.Name) {
				spellings[key] = append(spellings[key], field.Name)
			}
		}
	}
	if before != nil {
		files = append(slices.Clip(files), before)
	}
	for _, s := range files {
		isSeen := map[string]bool{}
		for _, field := range s.Fields() {
			key := strings.ToLower(field.Name)
			staysApart[key], isSeen[key] = staysApart[key] || isSeen[key], true
		}
	}

	aliases := map[string]string{}
	for key, names := range spellings {
		if len(names) == 1 || staysApart[key] {
			continue
		}
		kept := slices.IndexFunc(names, func(name string) bool { return before != nil && before.FieldIndex(name) >= 0 })
		for _, name := range names {
			aliases[name] = names[max(kept, 0)]
		}
	}
	return aliases
}

// withAliases returns a struct whose fields have the names that the table gives them.
func withAliases(s *connectapi.Schema, aliases map[string]string) (*connectapi.Schema, error) {
	b := connectapi.NewStruct("")
	for _, field := range s.Fields() {
		if alias, isSet := aliases[field.Name]; isSet {
			field.Name = alias
		}
		b.Field(field.Name, field.Schema)
	}
	return b.Build()
}

// noteSimilarColumns warns of columns whose names differ only in case and punctuation, and that no file has both of.
func noteSimilarColumns(merged *connectapi.Schema, files []*connectapi.Schema) (notes []filereader.Note) {
	firstByLetters := map[string]string{}
	for _, field := range merged.Fields() {
		letters := strings.Map(func(c rune) rune {
			if !unicode.IsLetter(c) && !unicode.IsDigit(c) {
				return -1
			}
			return unicode.ToLower(c)
		}, field.Name)

		first, isSeen := firstByLetters[letters]
		hasBoth := func(s *connectapi.Schema) bool { return s.FieldIndex(first) >= 0 && s.FieldIndex(field.Name) >= 0 }
		switch {
		case !isSeen:
			firstByLetters[letters] = field.Name
		case letters != "" && !slices.ContainsFunc(files, hasBoth):
			notes = append(notes, filereader.Note{IsGuess: true, Text: fmt.Sprintf("%.100q and %.100q are two columns, which "+
				"different files fill; spell them alike in all files to get one", first, field.Name)})
		}
	}
	return notes
}
