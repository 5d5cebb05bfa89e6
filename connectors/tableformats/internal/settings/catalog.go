package settings

import (
	"cmp"
	"fmt"
	"net/url"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/tableformats/internal/objects"
	"github.com/penstockio/penstock/connectors/tableformats/internal/tables"
	"github.com/penstockio/penstock/internal/objstore"
)

var catalogKinds = map[string]string{
	"sql": tables.SQL, "jdbc": tables.SQL, "JdbcCatalog": tables.SQL,
	"rest": tables.REST, "RESTCatalog": tables.REST,
	"folder": tables.Folder, "hadoop": tables.Folder, "HadoopCatalog": tables.Folder,
}

func (s *Settings) catalogOptions() (tables.Options, error) {
	s.Warehouse, s.Location = inHadoopsForm(s.Warehouse), inHadoopsForm(s.Location)
	o := tables.Options{Kind: tables.SQL, Name: s.CatalogName, Properties: WithPrefix(s.Raw, "iceberg.catalog.")}
	if s.Warehouse != "" {
		o.Properties["warehouse"] = s.Warehouse
	}
	o.WriteProperties = WithPrefix(s.Raw, writePropsPrefix)
	if strings.HasPrefix(s.CatalogURI, "http") {
		o.Kind = tables.REST
	}
	if name := cmp.Or(s.CatalogKind, s.CatalogClass[strings.LastIndex(s.CatalogClass, ".")+1:]); name != "" {
		if o.Kind = catalogKinds[name]; o.Kind == "" {
			return o, connectapi.ConfigErrorf("iceberg.catalog.catalog-impl",
				"%s is not supported. Glue, Hive and Nessie can be reached through their REST interface, "+
					"with iceberg.catalog.type=rest", name)
		}
	}

	if o.Kind == tables.REST {
		o.Location = s.Location
	}
	if pathStyle, isSet := o.Properties["s3.path-style-access"]; isSet {
		o.Properties["s3.force-virtual-addressing"] = fmt.Sprint(!strings.EqualFold(pathStyle, "true"))
	}
	return o, cmp.Or(s.checkURI(o.Kind), s.checkWarehouse(o.Kind), s.checkLocation(), s.checkSigningKey(),
		objects.CheckEncryption(tables.KeyPrefix, s.Encryption, s.KMSKey))
}

// inHadoopsForm returns a location as query engines expect it in metadata. They don't know azure://.
func inHadoopsForm(location string) string {
	if l, err := objstore.ParseLocation(location); err == nil && strings.HasPrefix(location, "azure://") {
		return l.String()
	}
	return location
}

// cloudOf returns the cloud of a location, or "" if it is in none.
func cloudOf(location string) objstore.Cloud {
	l, _ := objstore.ParseLocation(location)
	return l.Cloud
}

func (s *Settings) checkLocation() error {
	if s.Location != "" && cloudOf(s.Location) == "" && tables.LocalFolder(s.Location) == "" {
		return connectapi.ConfigErrorf("iceberg.tables.location",
			"%q is neither the absolute path of a folder nor %s", s.Location, objstore.Forms)
	}
	return nil
}

func (s *Settings) checkSigningKey() error {
	if (s.SigningKey == "") != (s.SigningSecret == "") {
		return connectapi.ConfigErrorf("iceberg.catalog.rest.secret-access-key",
			"and iceberg.catalog.rest.access-key-id go together: set both or neither")
	}
	return nil
}

func (s *Settings) checkURI(kind string) error {
	const key = "iceberg.catalog.uri"
	uri, err := url.Parse(strings.TrimPrefix(s.CatalogURI, "jdbc:"))
	if err != nil {
		return connectapi.ConfigErrorf(key, "the value is not a URI") // its text may have a password
	}
	_, hasPassword := uri.User.Password()

	switch {
	case hasPassword || uri.Query().Has("password"):
		return connectapi.ConfigErrorf(key,
			"the URI has a password, which would not be hidden: use iceberg.catalog.jdbc.password")
	case kind == tables.REST && uri.Scheme != "http" && uri.Scheme != "https":
		return connectapi.ConfigErrorf(key, "a REST catalog needs an address such as https://host:8181")
	case kind == tables.Folder && s.CatalogURI != "":
		return connectapi.ConfigErrorf(key, "a catalog in a folder has no address: leave the setting out")
	case kind != tables.SQL:
	case s.CatalogURI == "" && cloudOf(s.Warehouse) != "":
		return connectapi.ConfigErrorf(key,
			"a warehouse in a bucket can't hold the catalog in SQLite: set the address of a REST catalog, "+
				"postgresql://host/database or sqlite:/path/to/file, or set iceberg.catalog.type=folder")
	case s.CatalogURI != "" && !strings.HasPrefix(uri.Scheme, "postgres") && (uri.Scheme != "sqlite" || uri.Path == ""):
		return connectapi.ConfigErrorf(key,
			"%q is neither postgresql://host/database nor sqlite:/path/to/file", s.CatalogURI)
	}
	return nil
}

func (s *Settings) checkWarehouse(kind string) error {
	const key = "iceberg.catalog.warehouse"
	folder := tables.LocalFolder(s.Warehouse)
	inBucket, _ := objstore.ParseLocation(s.Warehouse)
	isEscaped := func(path string) bool { return (&url.URL{Path: path}).EscapedPath() != path }

	switch {
	case kind == tables.REST:
	case folder == "" && inBucket.Cloud == "":
		return connectapi.ConfigErrorf(key,
			"%q is neither the absolute path of a folder nor %s", s.Warehouse, objstore.Forms)
	case isEscaped(folder), kind == tables.Folder && isEscaped(inBucket.Path):
		return connectapi.ConfigErrorf(key,
			"%q has characters such as blanks, which readers of Iceberg decode differently: "+
				"use another folder", s.Warehouse)
	case kind == tables.Folder: // the other catalogs know the latest commit without a listing
		if err := inBucket.CheckListings(); err != nil {
			return connectapi.ConfigErrorf(key, "%w, or a REST catalog", err)
		}
	}
	return nil
}
