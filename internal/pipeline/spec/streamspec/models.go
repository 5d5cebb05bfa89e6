package streamspec

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
)

// ModelsKey is the setting of a source that has a JSON object with a [Model] for each name.
const ModelsKey = "replica.models"

// ModelKeyPattern matches the settings of a source with the URL and the API key of a model. Only the worker uses them.
const ModelKeyPattern = `replica\.model\.[\w-]+\.(url|api\.key)`

// VectorRule says how a vector is made. It has the name of a model, and an expression of CEL over the replicated row.
type VectorRule = struct {
	Model string `json:"model"`
	Text  string `json:"text"`
}

// Model is what the vectors of a text depend on.
type Model struct {
	Name          string `json:"model"` // by which its server knows it
	Dimensions    int    `json:"dimensions"`
	MaxCharacters int    `json:"max_characters"` // to which a longer text is shortened
}

// ID returns a text that is equal for two models which give a text the same vector.
func (m Model) ID() string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%d %s", m.Dimensions, m.Name))
	return hex.EncodeToString(sum[:8])
}
