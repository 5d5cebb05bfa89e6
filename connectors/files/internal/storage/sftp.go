package storage

import (
	"bytes"
	"context"
	"fmt"
	"path"

	"github.com/pkg/sftp"

	"github.com/penstockio/penstock/connectors/internal/sftpclient"
)

// SFTP is the file system of a server.
type SFTP struct{ *sftpclient.Client }

// Check implements [Store].
func (s SFTP) Check(ctx context.Context, folder string) error {
	return s.Client.Check(ctx, "input.path", func(c *sftp.Client) error {
		if _, err := c.ReadDir(folder); err != nil {
			return fmt.Errorf("%s must be a folder that can be read: %w", folder, err)
		}
		return nil
	})
}

// List implements [Store].
func (s SFTP) List(ctx context.Context, folder string, enters func(string) bool, each func(Entry)) error {
	return s.Do(ctx, func(c *sftp.Client) error { return tree{c.ReadDir, c.Stat, entryOf}.list(folder, enters, each) })
}

// Stat implements [Store].
func (s SFTP) Stat(ctx context.Context, name string) (e Entry, err error) {
	err = s.Do(ctx, func(c *sftp.Client) error {
		info, err := c.Stat(name)
		if err == nil {
			e = entryOf(name, info)
		}
		return err
	})
	return e, err
}

// Open implements [Store].
func (s SFTP) Open(ctx context.Context, e Entry) (File, error) { return s.Client.Open(ctx, e.Path) }

// Move implements [Store].
func (s SFTP) Move(ctx context.Context, e Entry, to string) error {
	return s.Do(ctx, func(c *sftp.Client) error {
		if err := c.MkdirAll(path.Dir(to)); err != nil {
			return err
		}
		return c.Rename(e.Path, to)
	})
}

// Write implements [Store].
func (s SFTP) Write(ctx context.Context, name string, content []byte) error {
	return s.Do(ctx, func(c *sftp.Client) error {
		if err := c.MkdirAll(path.Dir(name)); err != nil {
			return err
		}
		return sftpclient.WriteFile(c, name, bytes.NewReader(content), int64(len(content)))
	})
}

// Remove implements [Store].
func (s SFTP) Remove(ctx context.Context, e Entry) error {
	return s.Do(ctx, func(c *sftp.Client) error { return c.Remove(e.Path) })
}
