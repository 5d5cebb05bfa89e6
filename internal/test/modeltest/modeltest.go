// Package modeltest is a stand-in for a server with OpenAI's embeddings API, for tests of failures and for benchmarks. Its vectors
// depend only on the model's name and the text, and mean nothing.
package modeltest

import (
	"encoding/binary"
	"encoding/json"
	"hash/fnv"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"sync"
)

// Request is what a client has sent.
type Request struct {
	Model      string   `json:"model"`
	Input      []string `json:"input"`
	Format     string   `json:"encoding_format,omitempty"`
	Dimensions int      `json:"dimensions,omitempty"`

	Authorization string `json:"-"`
}

// Intercept sees a request first. It may wait, and reports whether it has responded in the server's place.
type Intercept func(w http.ResponseWriter, r Request) (hasResponded bool)

// Server listens on a local port. It is safe for concurrent use.
type Server struct {
	URL string // ends with /v1

	server     *httptest.Server
	dimensions int

	mu        sync.Mutex
	intercept Intercept
	requests  int
	embedded  map[string]int
}

// Start returns a server whose vectors have so many dimensions, unless a request asks for others.
func Start(dimensions int) *Server {
	s := &Server{dimensions: dimensions, embedded: map[string]int{}}
	routes := http.NewServeMux()
	routes.HandleFunc("POST /v1/embeddings", s.serve)
	s.server = httptest.NewServer(routes)
	s.URL = s.server.URL + "/v1"
	return s
}

// Close waits for the requests that are under way.
func (s *Server) Close() { s.server.Close() }

// SetIntercept replaces the function that sees each request first. It may be nil.
func (s *Server) SetIntercept(intercept Intercept) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.intercept = intercept
}

// Requests returns how many requests have arrived.
func (s *Server) Requests() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.requests
}

// Embedded returns how often the server has returned a vector for each text.
func (s *Server) Embedded() map[string]int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.embedded)
}

// Vector returns the vector that a model has for a text.
func Vector(model, text string, dimensions int) []float32 {
	hash := fnv.New64a()
	hash.Write([]byte(model + "\x00" + text))
	random, vector := rand.New(rand.NewPCG(hash.Sum64(), 0)), make([]float32, dimensions)
	for i := range vector {
		vector[i] = (random.Float32() - 0.5) / 5
	}
	return vector
}

func (s *Server) serve(w http.ResponseWriter, request *http.Request) {
	r := Request{Dimensions: s.dimensions, Authorization: request.Header.Get("Authorization")}
	if err := json.NewDecoder(request.Body).Decode(&r); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}

	s.mu.Lock()
	s.requests++
	intercept := s.intercept
	s.mu.Unlock()
	if intercept != nil && intercept(w, r) {
		return
	}

	type item struct {
		Index     int `json:"index"`
		Embedding any `json:"embedding"`
	}
	items, tokens := make([]item, len(r.Input)), 0
	for i, text := range r.Input {
		last := &items[len(items)-1-i] // the order is not promised
		*last, tokens = item{i, Vector(r.Model, text, r.Dimensions)}, tokens+len(text)/4+1
		if r.Format == "base64" {
			last.Embedding, _ = binary.Append(nil, binary.LittleEndian, last.Embedding) // floats always can be
		}
	}

	s.mu.Lock()
	for _, text := range r.Input {
		s.embedded[text]++
	}
	s.mu.Unlock()

	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(map[string]any{"data": items, "usage": map[string]int{"prompt_tokens": tokens}}) // the client may be gone
}
