package sftpclient

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/pkg/sftp"
	"golang.org/x/crypto/ssh"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// Client is a connection that is opened when it is needed. It is safe for concurrent use.
type Client struct {
	config Config

	mu      sync.Mutex
	current *session // may be nil
}

// New returns a client, or what is wrong with its settings. It connects to nothing.
func New(config Config) (*Client, error) {
	_, err := config.clientConfig()
	return &Client{config: config}, err
}

// Do calls work with a connection. Errors after which that is gone are marked as retriable.
func (c *Client) Do(ctx context.Context, work func(*sftp.Client) error) error {
	s, err := c.session(ctx)
	if err != nil {
		return err
	}
	return s.do(ctx, func() error { return work(s.sftp) })
}

// Check is like Do for a validation. It does not wait long, and every error names a setting: key, if work has failed.
func (c *Client) Check(ctx context.Context, key string, work func(*sftp.Client) error) error {
	const patience = 10 * time.Second
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()

	switch err := c.Do(ctx, work); {
	case err == nil, connectapi.KindOf(err) == connectapi.Config:
		return err
	case connectapi.KindOf(err) == connectapi.Transient:
		return connectapi.ConfigError("sftp.host", errors.Unwrap(err))
	default:
		return connectapi.ConfigError(key, err)
	}
}

// Close ends the connection.
func (c *Client) Close() error {
	c.mu.Lock()
	defer c.mu.Unlock()

	if c.current != nil {
		c.current.end()
	}
	return nil
}

func (c *Client) session(ctx context.Context) (*session, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.current != nil && !c.current.isEnded.Load() {
		return c.current, nil
	}

	config, err := c.config.clientConfig()
	if err != nil {
		return nil, err
	}
	conn, err := (&net.Dialer{Timeout: c.config.Timeout}).DialContext(ctx, "tcp", c.config.Address())
	if err != nil {
		return nil, c.config.classifyLogin(err)
	}

	s := &session{Conn: conn, config: c.config}
	if err := s.watch(ctx, func() error { return s.logIn(config) }); err != nil {
		s.end()
		return nil, c.config.classifyLogin(err)
	}
	c.current = s
	return s, nil
}

// session is one connection. While calls wait, it ends if nothing arrives for the timeout.
type session struct {
	net.Conn
	config  Config
	sftp    *sftp.Client
	isEnded atomic.Bool

	lastArrival atomic.Int64 // in nanoseconds since 1970
}

func (s *session) logIn(config *ssh.ClientConfig) error {
	conn, channels, requests, err := ssh.NewClientConn(s, s.config.Address(), config)
	if err == nil {
		s.sftp, err = sftp.NewClient(ssh.NewClient(conn, channels, requests), sftp.UseConcurrentWrites(true))
	}
	return err
}

func (s *session) Read(b []byte) (int, error) {
	n, err := s.Conn.Read(b)
	if s.lastArrival.Store(time.Now().UnixNano()); err != nil {
		s.isEnded.Store(true)
	}
	return n, err
}

func (s *session) end() {
	s.isEnded.Store(true)
	_ = s.Close() // it may be closed already
}

// watch runs work, and ends the session if ctx ends or the server is silent.
func (s *session) watch(ctx context.Context, work func() error) error {
	done := make(chan error, 1)
	go func() { done <- work() }()

	for silence := time.Duration(0); ; silence = time.Since(time.Unix(0, s.lastArrival.Load())) {
		var cause error
		if silence >= s.config.Timeout {
			cause = fmt.Errorf("it has not responded for %v (sftp.timeout.ms)", s.config.Timeout)
		} else {
			select {
			case err := <-done:
				return err
			case <-time.After(s.config.Timeout - silence):
				continue
			case <-ctx.Done():
				cause = ctx.Err()
			}
		}

		s.end()
		if <-done == nil { // it was just finished
			return nil
		}
		return cause
	}
}

func (s *session) do(ctx context.Context, work func() error) error {
	err := s.watch(ctx, work)
	if err == nil {
		return nil
	}

	// An end of the channel looks like that of a file.
	if s.isEnded.Load() || errors.Is(err, sftp.ErrSSHFxConnectionLost) || errors.Is(err, io.EOF) {
		s.end()
		return connectapi.Retry(fmt.Errorf("the connection to the SFTP server %s is lost: %w", s.config.Address(), err), 0)
	}
	return err
}

// File is open for reading. Its reads fail once its connection is lost.
type File struct {
	fs.FileInfo
	ctx     context.Context
	session *session
	file    *sftp.File
}

// Open opens a file, whose reads end with ctx.
func (c *Client) Open(ctx context.Context, path string) (*File, error) {
	s, err := c.session(ctx)
	if err != nil {
		return nil, err
	}

	f := &File{ctx: ctx, session: s}
	return f, s.do(ctx, func() (err error) {
		if f.FileInfo, err = s.sftp.Stat(path); err == nil {
			f.file, err = s.sftp.Open(path)
		}
		return err
	})
}

// ReadAt implements io.ReaderAt, with many requests in flight.
func (f *File) ReadAt(b []byte, offset int64) (n int, err error) {
	wanted := int(max(min(int64(len(b)), f.Size()-offset), 0))
	err = f.session.do(f.ctx, func() (err error) {
		n, err = f.file.ReadAt(b[:wanted], offset)
		return err
	})
	if err == nil && n < len(b) {
		err = io.EOF
	}
	return n, err
}

// Close closes the file. That can't fail, since a lost connection closes it too.
func (f *File) Close() error {
	_ = f.session.do(f.ctx, f.file.Close)
	return nil
}

// WriteFile replaces a file with so many bytes, and has the server sync them if it can.
func WriteFile(c *sftp.Client, path string, content io.ReaderAt, size int64) error {
	f, err := c.Create(path)
	if err != nil {
		return err
	}

	_, err = f.ReadFrom(io.NewSectionReader(content, 0, size))
	if _, canSync := c.HasExtension("fsync@openssh.com"); err == nil && canSync {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}
