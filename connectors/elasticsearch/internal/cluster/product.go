package cluster

import (
	"fmt"
	"strings"
)

// Product is the response to GET /.
type Product struct {
	Tagline string `json:"tagline"`
	Version struct {
		Number       string `json:"number"`
		Distribution string `json:"distribution"`
	} `json:"version"`
}

// IsOpenSearch reports whether the server is an OpenSearch.
func (p Product) IsOpenSearch() bool {
	return p.Version.Distribution == "opensearch" || strings.Contains(p.Tagline, "OpenSearch")
}

// IsKnown reports whether the server is an Elasticsearch or an OpenSearch.
func (p Product) IsKnown() bool {
	return p.Version.Number != "" && (p.IsOpenSearch() || strings.Contains(p.Tagline, "for Search"))
}

// IsElasticsearchSince reports whether the server is an Elasticsearch of a version, or a later one.
func (p Product) IsElasticsearchSince(major, minor int) bool {
	return !p.IsOpenSearch() && p.isSince(major, minor)
}

// IsOpenSearchSince reports whether the server is an OpenSearch of a version, or a later one.
func (p Product) IsOpenSearchSince(major, minor int) bool {
	return p.IsOpenSearch() && p.isSince(major, minor)
}

func (p Product) isSince(major, minor int) bool {
	var ownMajor, ownMinor int
	_, _ = fmt.Sscanf(p.Version.Number, "%d.%d", &ownMajor, &ownMinor) // what is missing counts as 0
	return ownMajor > major || ownMajor == major && ownMinor >= minor
}

// HasDataStreams reports whether the server has data streams.
func (p Product) HasDataStreams() bool { return p.IsOpenSearch() || p.IsElasticsearchSince(7, 9) }
