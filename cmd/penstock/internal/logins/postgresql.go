package logins

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/jackc/pgpassfile"
	"github.com/jackc/pgservicefile"
)

// services returns the user's services, and then those of the system.
func (f *Finder) services() (all []*pgservicefile.Service) {
	for _, path := range []string{
		cmp.Or(os.Getenv("PGSERVICEFILE"), inHome(".pg_service.conf")),
		filepath.Join(cmp.Or(os.Getenv("PGSYSCONFDIR"), "/etc/postgresql-common"), "pg_service.conf"),
	} {
		if file, err := pgservicefile.ReadServicefile(path); err == nil {
			all = append(all, file.Services...)
		} else if !errors.Is(err, fs.ErrNotExist) {
			f.Warnings = append(f.Warnings, path+" is ignored, since it can't be read as a service file")
		}
	}
	return all
}

func (f *Finder) completePostgreSQL(l *Login) error {
	var service map[string]string
	if name := cmp.Or(l.Query["service"], os.Getenv("PGSERVICE")); name != "" {
		all := f.services()
		at := slices.IndexFunc(all, func(s *pgservicefile.Service) bool { return s.Name == name })
		if at < 0 {
			return fmt.Errorf("the service %.60q is neither in ~/.pg_service.conf nor in the file that PGSERVICEFILE names", name)
		}
		service = all[at].Settings
	}
	delete(l.Query, "service")

	lookUp := func(name string) string { return cmp.Or(service[name], os.Getenv("PG"+strings.ToUpper(name))) }
	l.SetHost(cmp.Or(l.Host, lookUp("host"), lookUp("hostaddr")))
	l.fill(lookUp, "sslmode", "sslrootcert", "sslcert", "sslkey")
	if l.Query["channel_binding"] == "" && cmp.Or(service["channel_binding"], os.Getenv("PGCHANNELBINDING")) == "require" {
		f.Warnings = append(f.Warnings, "channel binding is only required if the URL of "+l.Host+" has channel_binding=require")
	}
	l.Path = "/" + cmp.Or(l.Database(), service["dbname"], os.Getenv("PGDATABASE"), l.User)

	if f.ofServices == nil {
		f.ofServices = map[string]string{}
	}
	f.ofServices[l.Variable()] = service["password"]
	return nil
}

// warnOfUnusedTLS warns if psql would verify a server because of something outside its URL. That is not applied, since
// the variables may be meant for only one of a pipeline's servers.
func (f *Finder) warnOfUnusedTLS(l *Login) {
	mode := cmp.Or(l.Query["sslmode"], os.Getenv("PGSSLMODE"))
	root := cmp.Or(os.Getenv("PGSSLROOTCERT"), inHome(".postgresql/root.crt"))
	_, rootErr := os.Stat(root)

	var unused string
	switch {
	case l.Query["sslmode"] == "" && strings.HasPrefix(mode, "verify-"):
		unused = "PGSSLMODE"
	case l.Query["sslrootcert"] == "" && mode == "require" && rootErr == nil:
		unused = root
	default:
		return
	}
	f.Warnings = append(f.Warnings, fmt.Sprintf("psql would verify the server %s because of %s, which Penstock does not use here. "+
		"To verify it, put sslmode=verify-full and sslrootcert into its URL", l.Host, unused))
}

func (f *Finder) postgreSQLPassword(l *Login, usesVariable bool) (password, origin string) {
	if password = f.ofServices[l.Variable()]; password != "" {
		return password, "the service file"
	}
	if password = os.Getenv("PGPASSWORD"); password != "" && usesVariable {
		return password, "PGPASSWORD"
	}

	if path := cmp.Or(os.Getenv("PGPASSFILE"), inHome(".pgpass")); f.isUsable(path, 0o077) {
		if file, err := pgpassfile.ReadPassfile(path); err != nil {
			f.Warnings = append(f.Warnings, path+" is ignored, since it can't be read")
		} else if password = file.FindPassword(strings.Trim(l.Host, "[]"), l.port(), l.Database(), l.User); password != "" {
			return password, path
		}
	}

	// A stored URL no longer names its service.
	for _, s := range f.services() {
		isMeant := s.Settings["host"] != "" && l.HasReference() || s.Name == os.Getenv("PGSERVICE") && usesVariable
		if isMeant && l.isFor(s.Settings) && s.Settings["password"] != "" {
			return s.Settings["password"], "the service file"
		}
	}
	return "", ""
}
