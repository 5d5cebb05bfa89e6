package sqldb

import (
	"context"
	"database/sql/driver"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// sqliteConnector makes connections that notice when their file is replaced or deleted (I5). SQLite itself would go on
// reading the old file, and in WAL mode also writing it.
type sqliteConnector struct {
	driver.Connector
	path string
}

// sqliteDriverConn is what database/sql uses of the driver's connections.
type sqliteDriverConn interface {
	driver.Conn
	driver.ConnBeginTx
	driver.ConnPrepareContext
	driver.ExecerContext
	driver.QueryerContext
	driver.Pinger
	driver.SessionResetter
	driver.Validator
}

// sqliteConn is a connection that knows its file.
type sqliteConn struct {
	sqliteDriverConn
	path string
	file os.FileInfo
}

// Connect opens the file, and creates it if it is missing.
func (c sqliteConnector) Connect(ctx context.Context) (driver.Conn, error) {
	// Looking first is the safe order: if the file is replaced in between, a good connection is given up.
	file, statErr := os.Stat(c.path)
	opened, err := c.Connector.Connect(ctx)
	if err != nil {
		return nil, err
	}
	if statErr != nil {
		if file, err = os.Stat(c.path); err != nil {
			return nil, errors.Join(err, opened.Close())
		}
	}

	conn, ok := opened.(sqliteDriverConn)
	if !ok {
		return nil, errors.Join(fmt.Errorf("the driver's %T lacks a method that is needed", opened), opened.Close())
	}
	return &sqliteConn{conn, c.path, file}, nil
}

// ResetSession is called before the pool hands the connection out again. driver.ErrBadConn makes it open a new one.
func (c *sqliteConn) ResetSession(ctx context.Context) error {
	if file, err := os.Stat(c.path); err != nil || !os.SameFile(file, c.file) {
		return driver.ErrBadConn
	}
	return c.sqliteDriverConn.ResetSession(ctx)
}

// IsMissingFile reports whether the database is a file of SQLite that does not exist. Connecting would create it.
func (db *DB) IsMissingFile() bool {
	if db.Dialect != SQLite {
		return false
	}
	_, err := os.Stat(db.Database())
	return errors.Is(err, os.ErrNotExist)
}

// CheckFolder returns an error if the folder for a file of SQLite does not exist.
func (db *DB) CheckFolder() error {
	folder := filepath.Dir(db.Database())
	if info, err := os.Stat(folder); err != nil || !info.IsDir() {
		return connectapi.ConfigErrorf(URLKey, "the folder %s does not exist; create it", folder)
	}
	return nil
}
