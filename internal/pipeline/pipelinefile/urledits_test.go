package pipelinefile

import (
	"math/rand/v2"
	"testing"
)

func TestAnEncodedURLKeepsItsParts(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	pieces := []string{"a", "ü", " ", "+", "@", ":", "/", "?", "&", "=", "%", "%2F", "#", "${env:A}", "${file:/a/b:c}"}
	text := func() (s string) {
		for range random.IntN(5) {
			s += pieces[random.IntN(len(pieces))]
		}
		return s
	}

	for range 2000 {
		want := URL{Scheme: "db", User: text(), Password: text(), Host: "[::1]", Path: "/" + text(), Query: map[string]string{"k": text()}}
		got, err := ParseURL(want.Encode())
		if err != nil || got.User != want.User || got.Password != want.Password || got.Path != want.Path || got.Query["k"] != want.Query["k"] {
			t.Fatalf("%+v is read as %+v, %v", want, got, err)
		}
	}
}
