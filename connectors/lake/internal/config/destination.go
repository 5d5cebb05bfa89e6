package config

import (
	"cmp"
	"net/url"
	"path"
	"path/filepath"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/objstore"
)

// SFTPLocation is the location that the SFTP sink sets.
const SFTPLocation = "sftp://"

// Destination is where the files go: a folder, or a bucket.
type Destination struct {
	objstore.Location // of a bucket

	Folder string // empty for a bucket
	IsSFTP bool   // the folder is on the server that the keys sftp.* name
	Key    string // of the configuration; errors name it
}

// Destination returns the location with the folder topics.dir.
func (c *Settings) Destination() (Destination, error) {
	l, err := c.baseLocation()
	if err != nil {
		return Destination{}, err
	}

	dir := c.TopicsFolder()
	for part := range strings.SplitSeq(dir, "/") {
		if dir != "" && (part == "" || part == "." || part == "..") {
			return Destination{}, connectapi.ConfigErrorf("topics.dir", "%q has the part %q", dir, part)
		}
	}

	switch {
	case dir == "" || c.FolderDelimiter != "/": // with another delimiter it is a part of each name, see paths.NewNamer
	case l.Folder != "":
		l.Folder = filepath.Join(l.Folder, filepath.FromSlash(dir))
	default:
		l.Path = l.Prefix() + dir
	}
	return l, nil
}

// TopicsFolder returns the folder for all topics, or "" if there is none.
func (c *Settings) TopicsFolder() string {
	dir := strings.Trim(c.TopicsDir, "/")
	if c.Bucket != "" && !c.IsAiven() {
		return cmp.Or(dir, "topics")
	}
	return dir
}

func (c *Settings) baseLocation() (Destination, error) {
	bucket := inS3(c.Bucket, "", "s3.bucket.name")
	if c.Bucket == "" {
		bucket = inS3(c.AivenBucket, "", "aws.s3.bucket.name")
	}

	switch {
	case c.Location == SFTPLocation && c.IsSet("sftp.host"):
		return Destination{Folder: path.Clean(strings.TrimSpace(c.Raw["sftp.working.dir"])), IsSFTP: true, Key: "sftp.working.dir"}, nil
	case c.Location == "" && bucket.Bucket == "":
		return Destination{}, connectapi.ConfigErrorf("location", "is needed: file:///folder, %s", objstore.Forms)
	case c.Location != "" && bucket.Bucket != "":
		return Destination{}, connectapi.ConfigErrorf("location", "set location or %s, not both", bucket.Key)
	case c.Bucket != "" && c.AivenBucket != "":
		return Destination{}, connectapi.ConfigErrorf("aws.s3.bucket.name",
			"set s3.bucket.name or aws.s3.bucket.name, not both")
	case bucket.Bucket != "":
		return bucket, nil
	}
	return parseLocation(c.Location)
}

// parseLocation parses the value of the key location: a URL, or an absolute path.
func parseLocation(text string) (Destination, error) {
	const key = "location"
	if path.IsAbs(text) {
		return Destination{Folder: filepath.Clean(text), Key: key}, nil
	}

	u, err := url.Parse(text)
	if err != nil {
		return Destination{}, connectapi.ConfigErrorf(key, "is no URL: %w", err)
	}

	isLocalHost := u.Host == "" || u.Host == "localhost"
	switch {
	case u.Scheme == "file" && isLocalHost && path.IsAbs(u.Path):
		return Destination{Folder: filepath.Clean(u.Path), Key: key}, nil
	case u.Scheme == "s3" && u.Host != "":
		return inS3(u.Host, strings.Trim(u.Path, "/"), key), nil
	}

	if l, err := objstore.ParseLocation(text); err == nil {
		return Destination{Location: l, Key: key}, nil
	}
	return Destination{}, connectapi.ConfigErrorf(key, "%q is neither file:///folder nor %s", text, objstore.Forms)
}

func inS3(bucket, prefix, key string) Destination {
	return Destination{Location: objstore.Location{Cloud: objstore.S3, Bucket: bucket, Path: prefix}, Key: key}
}
