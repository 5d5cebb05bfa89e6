package objstore

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"path"
	"regexp"
	"strings"
)

// Cloud is a kind of store.
type Cloud string

// The clouds, by the schemes of their URLs.
const (
	S3    Cloud = "s3"
	GCS   Cloud = "gs"
	Azure Cloud = "azure"
)

// Location is a name, or a prefix of names, in a bucket.
type Location struct {
	Cloud  Cloud
	Bucket string // in Azure, the container
	Path   string // without a slash at either end

	// These are for Azure.
	Account string
	Domain  string // such as core.windows.net
}

// Forms lists the URLs of locations, for errors.
const Forms = "s3://bucket/prefix, gs://bucket/prefix or azure://account/container/prefix"

const publicAzure = "core.windows.net"

var (
	errLocation = errors.New("it must be " + Forms)

	bucketName = regexp.MustCompile(`^[\w$][\w.-]*$`)
	azureHost  = regexp.MustCompile(`^([a-z0-9]+)(?:\.(?:blob|dfs)\.([a-z0-9.-]+))?$`)
)

// ParseLocation reads one of [Forms], or a form of Hadoop: s3a://bucket/prefix or abfss://container@host/prefix. An account of Azure
// may be its whole host name. The path is not decoded, as in the metadata of Iceberg. The error does not quote the text, into which
// somebody may have put a secret.
func ParseLocation(text string) (Location, error) {
	scheme, rest, _ := strings.Cut(text, "://")
	host, rest, _ := strings.Cut(rest, "/")

	l := Location{Bucket: host}
	switch scheme {
	case "s3", "s3a", "s3n":
		l.Cloud = S3
	case "gs":
		l.Cloud = GCS
	case "azure":
		l.Cloud = Azure
		l.Bucket, rest, _ = strings.Cut(rest, "/")
	case "abfs", "abfss", "wasb", "wasbs":
		l.Cloud = Azure
		l.Bucket, host, _ = strings.Cut(host, "@")
	}
	if l.Cloud == "" || !bucketName.MatchString(l.Bucket) {
		return Location{}, errLocation
	}

	if l.Cloud == Azure {
		match := azureHost.FindStringSubmatch(host)
		if match == nil {
			return Location{}, errLocation
		}
		l.Account, l.Domain = match[1], cmp.Or(match[2], publicAzure)
	}
	l.Path = strings.Trim(rest, "/")
	return l, nil
}

// String returns the URL by which query engines know the location.
func (l Location) String() string {
	root := string(l.Cloud) + "://" + l.Bucket
	if l.Cloud == Azure {
		root = "abfss://" + l.Bucket + "@" + l.Account + ".dfs." + l.Domain
	}
	return strings.TrimSuffix(root+"/"+l.Path, "/")
}

// Join returns the location of a relative path below this one.
func (l Location) Join(names ...string) Location {
	l.Path = strings.TrimPrefix(path.Join("/", l.Path, path.Join(names...)), "/")
	return l
}

// Prefix returns what the names of the objects below the location begin with.
func (l Location) Prefix() string { return strings.TrimPrefix(l.Path+"/", "/") }

// CheckListings returns an error if the store does not list names as [Bucket.List] promises. A table format that finds its
// latest commit in a listing could then lose commits.
func (l Location) CheckListings() error {
	isDirectoryBucket := strings.HasSuffix(l.Bucket, "--x-s3") || strings.HasSuffix(l.Bucket, "--xa-s3") // or its access point
	if l.Cloud != S3 || !isDirectoryBucket {
		return nil
	}
	return fmt.Errorf("%s is a directory bucket (S3 Express One Zone), which lists names in no order and only by whole folders, "+
		"so the latest commit of a table can't be found. Use a general purpose bucket", l.Bucket)
}

// ParseEndpoint parses the address of a server, and reports whether it has the form http(s)://host:port, with or without a path.
func ParseEndpoint(address string) (*url.URL, bool) {
	u, err := url.Parse(address)
	if err != nil {
		return nil, false
	}

	u.Path = strings.TrimSuffix(u.Path, "/")
	isHTTP := u.Scheme == "http" || u.Scheme == "https"
	return u, isHTTP && u.Host != "" && u.User == nil && u.RawQuery == ""
}
