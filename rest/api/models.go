package api

// Model is an embedding model at a server with OpenAI's embeddings API.
type Model struct {
	URL    string `json:"url"`   // without /embeddings, such as https://api.openai.com/v1
	Model  string `json:"model"` // its name at the server
	APIKey string `json:"api_key,omitempty"`

	Dimensions    int `json:"dimensions,omitempty"`     // 0: the model decides
	MaxCharacters int `json:"max_characters,omitempty"` // of a text; 0: 8,000

	BatchSize         int `json:"batch_size,omitempty"`          // texts in a request; 0: 32
	Concurrency       int `json:"concurrency,omitempty"`         // requests at once; 0: 4
	RequestsPerMinute int `json:"requests_per_minute,omitempty"` // 0: there is no limit
	TokensPerMinute   int `json:"tokens_per_minute,omitempty"`   // 0: there is no limit
}

// VectorRule says how an embedding is made. It has a key of [Pipeline.Models], and an expression of CEL over the replicated row.
// It is an alias, so that a [TableRule] can be converted to the rule of a table stream.
type VectorRule = struct {
	Model string `json:"model"`
	Text  string `json:"text"`
}

// PlannedVector is an embedding of a [PlannedTable].
type PlannedVector struct {
	Name       string `json:"name"`
	Model      string `json:"model"`
	Dimensions int    `json:"dimensions"`

	// Tokens estimates what a first load sends to the model, from the first rows of the table. It is -1 if it is not known.
	Tokens int64 `json:"tokens"`
}
