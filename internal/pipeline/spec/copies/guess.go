package copies

import "path/filepath"

// GuessKey is the setting of the source for files that has a [Guess] as JSON.
const GuessKey = "replica.copy.guess"

// Guess lets a source take the types of large texts from a sample, and check the other rows while they are loaded. If one
// contradicts the sample, the source pauses its table. The command then makes a second attempt, in which it allows no guess.
type Guess struct {
	IsAllowed bool `json:"allowed,omitempty"`

	// Folder is where the source keeps what it has found out about its files, for both attempts. The command removes it.
	Folder string `json:"folder"`
}

// MarkerPath returns the path of an empty file that the source creates before anything depends on a guess.
func (g Guess) MarkerPath() string { return filepath.Join(g.Folder, "guessed") }
