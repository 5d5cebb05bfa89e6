package protobuf

import "embed"

// knownFiles has the files that schemas may import without a reference, beside those that every Protobuf compiler knows.
// Clients never register them: they take for granted that the registry knows everything below google/type and confluent.
//
//go:embed known
var knownFiles embed.FS

// knownFile returns the text of a file, by the path with which schemas import it.
func knownFile(path string) (text string, ok bool) {
	content, err := knownFiles.ReadFile("known/" + path)
	return string(content), err == nil
}
