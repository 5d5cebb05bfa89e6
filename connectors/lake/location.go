package lake

import (
	"cmp"
	"net/url"
	"path"
	"path/filepath"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/lake/internal/store"
)

// location is where the files go: a local folder, or a bucket.
type location struct {
	folder string // empty for a bucket
	bucket string
	prefix string // of all objects, without a slash at its end
	key    string // of the configuration; errors name it
}

// location returns the location with the folder topics.dir.
func (c *Config) location() (location, error) {
	l, err := c.baseLocation()
	if err != nil {
		return location{}, err
	}

	dir := c.topicsDir()
	for part := range strings.SplitSeq(dir, "/") {
		if dir != "" && (part == "" || part == "." || part == "..") {
			return location{}, connectapi.ConfigErrorf("topics.dir", "%q has the part %q", dir, part)
		}
	}

	switch {
	case dir == "" || c.FolderDelimiter != "/": // with another delimiter it is a part of each name, see newNamer
	case l.folder != "":
		l.folder = filepath.Join(l.folder, filepath.FromSlash(dir))
	default:
		l.prefix = strings.TrimPrefix(l.prefix+"/"+dir, "/")
	}
	return l, nil
}

// topicsDir returns the folder for all topics, or "" if there is none.
func (c *Config) topicsDir() string {
	dir := strings.Trim(c.TopicsDir, "/")
	if c.Bucket != "" && !c.isAiven() {
		return cmp.Or(dir, "topics")
	}
	return dir
}

func (c *Config) baseLocation() (location, error) {
	bucket := location{bucket: c.Bucket, key: "s3.bucket.name"}
	if c.Bucket == "" {
		bucket = location{bucket: c.AivenBucket, key: "aws.s3.bucket.name"}
	}

	switch {
	case c.Location == "" && bucket.bucket == "":
		return location{}, connectapi.ConfigErrorf("location", "is needed: file:///folder or s3://bucket/prefix")
	case c.Location != "" && bucket.bucket != "":
		return location{}, connectapi.ConfigErrorf("location", "set location or %s, not both", bucket.key)
	case c.Bucket != "" && c.AivenBucket != "":
		return location{}, connectapi.ConfigErrorf("aws.s3.bucket.name",
			"set s3.bucket.name or aws.s3.bucket.name, not both")
	case bucket.bucket != "":
		return bucket, nil
	}
	return parseLocation(c.Location)
}

// parseLocation parses the value of the key location: a URL, or an absolute path.
func parseLocation(text string) (location, error) {
	const key = "location"
	if path.IsAbs(text) {
		return location{folder: filepath.Clean(text), key: key}, nil
	}

	u, err := url.Parse(text)
	if err != nil {
		return location{}, connectapi.ConfigErrorf(key, "is no URL: %w", err)
	}

	isLocalHost := u.Host == "" || u.Host == "localhost"
	switch {
	case u.Scheme == "file" && isLocalHost && path.IsAbs(u.Path):
		return location{folder: filepath.Clean(u.Path), key: key}, nil
	case u.Scheme == "s3" && u.Host != "":
		return location{bucket: u.Host, prefix: strings.Trim(u.Path, "/"), key: key}, nil
	}
	return location{}, connectapi.ConfigErrorf(key, "%q is neither file:///folder nor s3://bucket/prefix", text)
}

func openStore(c *Config) (store.Store, error) {
	l, err := c.location()
	if err != nil {
		return nil, err
	}
	if err := c.checkCredentials(); err != nil {
		return nil, err
	}

	if l.folder != "" {
		return store.NewLocal(l.folder, l.key), nil
	}
	s, err := newS3Store(c, l)
	if err != nil {
		return nil, err
	}
	return s, nil
}
