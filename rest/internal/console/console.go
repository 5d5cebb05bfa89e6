package console

import (
	"bytes"
	"compress/gzip"
	"embed"
	"io/fs"
	"mime"
	"net/http"
	"path"
	"strconv"
	"strings"
	"sync"
)

//go:embed dist
var dist embed.FS

// policy lets the page use nothing but its own files and the REST interface. So a name or a record that is shown can't
// run as a script, and no other page can put the console into a frame.
const policy = "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src 'self' data:; " +
	"base-uri 'none'; form-action 'none'; frame-ancestors 'none'"

const indexFile = "index.html"

type file struct{ plain, compressed []byte }

// files returns the files by their paths. They are compressed when the first one is asked for.
var files = sync.OnceValue(func() map[string]file {
	all := map[string]file{}
	_ = fs.WalkDir(dist, "dist", func(name string, _ fs.DirEntry, _ error) error { // embedded files can be read
		if plain, err := dist.ReadFile(name); err == nil {
			all[strings.TrimPrefix(name, "dist/")] = file{plain, compress(plain)}
		}
		return nil
	})
	return all
})

func compress(plain []byte) []byte {
	var compressed bytes.Buffer
	writer, _ := gzip.NewWriterLevel(&compressed, gzip.BestCompression) // the level is valid, and a buffer does not fail
	_, _ = writer.Write(plain)
	_ = writer.Close()
	return compressed.Bytes()
}

// Serve answers with a file of the console, or with its page if the name is "". It reports whether there is such a file.
func Serve(w http.ResponseWriter, r *http.Request, name string) bool {
	caching := "public, max-age=31536000, immutable" // the name has a hash of the content
	if name == "" || name == indexFile {
		name, caching = indexFile, "no-store"
	}
	f, exists := files()[name]
	if !exists {
		return false
	}

	header, body := w.Header(), f.plain
	if strings.Contains(r.Header.Get("Accept-Encoding"), "gzip") {
		header.Set("Content-Encoding", "gzip")
		body = f.compressed
	}
	header.Add("Vary", "Accept-Encoding")
	header.Set("Cache-Control", caching)
	header.Set("Content-Length", strconv.Itoa(len(body)))
	header.Set("Content-Security-Policy", policy)
	header.Set("Content-Type", mime.TypeByExtension(path.Ext(name)))
	header.Set("Referrer-Policy", "no-referrer")
	header.Set("X-Content-Type-Options", "nosniff")
	_, _ = w.Write(body) // fails if the client is gone
	return true
}
