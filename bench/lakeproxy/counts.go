package lakeproxy

import (
	"fmt"
	"net/http"
	"strings"
	"time"
)

// These are the list prices of S3 Standard in us-east-1. A listing costs as much as a write, and a deletion nothing.
const (
	DollarsPerWrite = 0.005 / 1000
	DollarsPerRead  = 0.0004 / 1000
)

// Kind is a kind of request.
type Kind int

// The kinds of requests. Each step of a multipart upload counts as a PUT.
const (
	PutData     Kind = iota // Parquet files and deletion vectors
	PutManifest             // manifests and their lists
	PutMetadata             // metadata files, hints, and Delta's log
	PutOther
	List
	GetData // this and the next kind include HEAD
	GetMetadata
	Delete
	kindCount
)

var kindNames = [kindCount]string{
	"PUT of data", "PUT of manifests", "PUT of metadata and hints", "other PUT", "LIST",
	"GET or HEAD of data", "GET or HEAD of metadata", "DELETE",
}

func kindOf(r *http.Request) Kind {
	name, query := r.URL.Path, r.URL.Query()
	isLog := strings.Contains(name, "/_delta_log/")
	isData := !isLog && hasAnySuffix(name, ".parquet", ".puffin", ".bin")

	switch {
	case r.Method == http.MethodDelete || query.Has("delete"):
		return Delete
	case query.Has("list-type") || query.Has("prefix"):
		return List
	case r.Method == http.MethodGet || r.Method == http.MethodHead:
		if isData {
			return GetData
		}
		return GetMetadata
	case isData:
		return PutData
	case strings.HasSuffix(name, ".avro"):
		return PutManifest
	case isLog || hasAnySuffix(name, metadataSuffix, hintSuffix):
		return PutMetadata
	}
	return PutOther
}

func hasAnySuffix(name string, suffixes ...string) bool {
	for _, suffix := range suffixes {
		if strings.HasSuffix(name, suffix) {
			return true
		}
	}
	return false
}

// Counts is what has passed a proxy.
type Counts struct {
	Requests     [kindCount]int64
	BytesWritten int64
	BytesRead    int64
	ServerTime   time.Duration // until the headers of the responses, without the delay
}

// Plus returns the sum of two counts.
func (c Counts) Plus(other Counts) Counts { return c.add(other, 1) }

// Minus returns what has been counted since an earlier time.
func (c Counts) Minus(earlier Counts) Counts { return c.add(earlier, -1) }

func (c Counts) add(other Counts, factor int64) Counts {
	for kind, n := range other.Requests {
		c.Requests[kind] += factor * n
	}
	c.BytesWritten += factor * other.BytesWritten
	c.BytesRead += factor * other.BytesRead
	c.ServerTime += time.Duration(factor) * other.ServerTime
	return c
}

// Writes returns the number of requests that have the price of a write, which includes listings.
func (c Counts) Writes() int64 {
	r := c.Requests
	return r[PutData] + r[PutManifest] + r[PutMetadata] + r[PutOther] + r[List]
}

// Reads returns the number of requests that have the price of a read.
func (c Counts) Reads() int64 { return c.Requests[GetData] + c.Requests[GetMetadata] }

// Total returns the number of all requests.
func (c Counts) Total() int64 { return c.Writes() + c.Reads() + c.Requests[Delete] }

// DollarsPerMonth returns what 30 days cost if these are the requests of each period.
func (c Counts) DollarsPerMonth(period time.Duration) float64 {
	return (float64(c.Writes())*DollarsPerWrite + float64(c.Reads())*DollarsPerRead) * 30 * 24 / period.Hours()
}

// String lists the number of requests of each kind.
func (c Counts) String() string {
	var parts []string
	for kind, n := range c.Requests {
		parts = append(parts, fmt.Sprint(n, " ", kindNames[kind]))
	}
	return strings.Join(parts, ", ")
}
