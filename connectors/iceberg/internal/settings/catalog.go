package settings

import (
	"cmp"
	"fmt"
	"net/url"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/iceberg/internal/tables"
)

var catalogKinds = map[string]string{
	"sql": tables.SQL, "jdbc": tables.SQL, "JdbcCatalog": tables.SQL,
	"rest": tables.REST, "RESTCatalog": tables.REST,
	"folder": tables.Folder, "hadoop": tables.Folder, "HadoopCatalog": tables.Folder,
}

func (s *Settings) catalogOptions() (tables.Options, error) {
	o := tables.Options{Kind: tables.SQL, Name: s.CatalogName, Properties: WithPrefix(s.Raw, "iceberg.catalog.")}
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
	return o, cmp.Or(s.checkURI(o.Kind), s.checkWarehouse(o.Kind), s.checkLocation(), s.checkSigningKey())
}

func (s *Settings) checkLocation() error {
	if s.Location != "" && !strings.HasPrefix(s.Location, "s3://") && tables.LocalFolder(s.Location) == "" {
		return connectapi.ConfigErrorf("iceberg.tables.location",
			"%q is neither s3://bucket/prefix nor the absolute path of a folder", s.Location)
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
	case s.CatalogURI == "" && strings.HasPrefix(s.Warehouse, "s3"):
		return connectapi.ConfigErrorf(key,
			"a warehouse in S3 can't hold the catalog: set the address of a REST catalog, "+
				"postgresql://host/database, or sqlite:/path/to/file")
	case s.CatalogURI != "" && !strings.HasPrefix(uri.Scheme, "postgres") && (uri.Scheme != "sqlite" || uri.Path == ""):
		return connectapi.ConfigErrorf(key,
			"%q is neither postgresql://host/database nor sqlite:/path/to/file", s.CatalogURI)
	}
	return nil
}

func (s *Settings) checkWarehouse(kind string) error {
	const key = "iceberg.catalog.warehouse"
	isS3 := strings.HasPrefix(s.Warehouse, "s3://") || strings.HasPrefix(s.Warehouse, "s3a://")
	folder := tables.LocalFolder(s.Warehouse)

	switch {
	case kind == tables.REST:
	case kind == tables.Folder && isS3:
		return connectapi.ConfigErrorf(key,
			"a catalog in a folder can't be in S3, where commits could overwrite each other: "+
				"use a SQL or a REST catalog")
	case folder == "" && !isS3:
		return connectapi.ConfigErrorf(key,
			"%q is neither the absolute path of a folder nor s3://bucket/prefix", s.Warehouse)
	case (&url.URL{Path: folder}).EscapedPath() != folder:
		return connectapi.ConfigErrorf(key,
			"%q has characters such as blanks, which readers of Iceberg decode differently: "+
				"use another folder", s.Warehouse)
	}
	return nil
}
