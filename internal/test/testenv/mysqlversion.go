package testenv

import "path/filepath"

// NewMySQLVersion is like [StartMySQLVersion] outside of a test. The caller has to stop the server.
func NewMySQLVersion(version string, args ...string) (*MySQL, error) {
	if err := Install("mysql-" + version); err != nil {
		return nil, err
	}
	return startMySQL(filepath.Join(Cache(), "mysql-"+version, "bin", "mysqld"), args)
}
