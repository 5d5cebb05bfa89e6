package server

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"

	"github.com/penstockio/penstock/broker"
	"github.com/penstockio/penstock/broker/disk"
	"github.com/penstockio/penstock/cmd/penstock/internal/client"
	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
	"github.com/penstockio/penstock/runtime/providers"
)

// Move moves a data directory from a folder into an object store, or back. The old place is emptied once the new one has all.
func (s *Settings) Move(ctx context.Context, from, to string, notes io.Writer) error {
	isUpload := client.IsStoreURL(to)
	if isUpload == client.IsStoreURL(from) {
		return exit.UsageErrorf("one of the two places must be a folder, and the other the URL of an object store")
	}

	s.values["data-dir"] = from
	if isUpload {
		s.values["data-dir"] = to
	}
	r, err := newRemoteState(s, notes)
	if err != nil {
		return err
	}
	r.holder.Name = describeProcess("penstock move")

	if isUpload {
		return r.moveIn(ctx, from)
	}
	return r.moveOut(ctx, to)
}

func (r *remoteState) moveIn(ctx context.Context, folder string) error {
	if _, err := os.Stat(filepath.Join(folder, "meta")); err != nil {
		return exit.Errorf(exit.NotFound, "%s is no data directory", folder)
	}
	if hashes, _ := fs.Glob(os.DirFS(folder), "hashes/*/MANIFEST-*"); len(hashes) > 0 { // the folders beside those files are caches
		return fmt.Errorf("%s has a pipeline that polls, and its hashes need a local disk. Leave it in a folder", folder)
	}
	keyFile := r.settings.Get("secrets.key.file", broker.KeyFile(folder))
	if err := r.readKey(); err != nil {
		return err
	}
	if err := r.useKeyFile(keyFile); err != nil {
		return err
	}

	errUsed := fmt.Errorf("%s has a data directory already, and a move overwrites nothing. Keep %s, and choose another prefix. "+
		"If an interrupted move has left that copy, empty the prefix, and move the folder again",
		r.store.URL(), folder)
	lease, err := r.acquire(ctx, func(last *broker.LeaseHolder) error {
		if last != nil && last.KeyID != r.holder.KeyID { // a claim with this key would lock its own runs out
			return errUsed
		}
		return nil
	})
	if err != nil {
		return err
	}
	defer lease.Release()
	if lease.HasState() {
		return errUsed
	}

	err = broker.Upload(ctx, lease, folder, slog.New(slog.DiscardHandler))
	if errors.Is(err, disk.ErrLocked) {
		return fmt.Errorf("another process uses the data directory %s: stop it first", folder)
	}
	if err != nil {
		return err
	}

	r.notef("The data directory is now %s. Its secrets are sealed with the key in %s: keep that file, and set %s to its content.",
		r.store.URL(), keyFile, keyVariable)
	return emptyDataDir(folder)
}

// useKeyFile reads the key of the local folder for a move. It refuses another key in the variable, since runs would
// then work in only one of the two places.
func (r *remoteState) useKeyFile(file string) error {
	keyring, err := providers.ReadKeyring(file)
	if err != nil {
		return err
	}

	id := keyring.KeyIDs()[0]
	if r.keyring != nil && r.holder.KeyID != id {
		return exit.UsageErrorf("%s has the key %s, but %s has the key %s. Nothing was moved. "+
			"Unset the variable, or use another folder", keyVariable, r.holder.KeyID, file, id)
	}
	r.keyring, r.holder.KeyID = keyring, id
	return nil
}

// emptyDataDir removes all but the keys and the audit log. The file that makes it a data directory goes first.
func emptyDataDir(folder string) error {
	lock, err := disk.OS{}.Lock(filepath.Join(folder, "LOCK"))
	if err != nil {
		return fmt.Errorf("another process has just begun to use %s, which is out of date now. Stop that process: %w",
			folder, err)
	}
	defer lock.Close()

	if err := errors.Join(os.Remove(filepath.Join(folder, "meta")), disk.OS{}.SyncDir(folder)); err != nil {
		return err
	}
	for _, name := range []string{"log", "index", "place", "reserve", "tier", "vectors", "hashes"} {
		if err := os.RemoveAll(filepath.Join(folder, name)); err != nil {
			return err
		}
	}
	return nil
}

func (r *remoteState) moveOut(ctx context.Context, folder string) (err error) {
	// The folder from which the directory has come still has its keys, so the download goes beside them.
	entries, err := os.ReadDir(folder)
	isData := func(entry fs.DirEntry) bool { return slices.Contains([]string{"meta", "log"}, entry.Name()) }
	if slices.ContainsFunc(entries, isData) || err != nil && !errors.Is(err, fs.ErrNotExist) {
		return errors.Join(err, fmt.Errorf("%s has data already, and a move overwrites nothing. "+
			"If a move into it was interrupted, remove its file meta and its folder log, and move again. "+
			"Otherwise choose another folder", folder))
	}
	if err := os.MkdirAll(folder, 0o700); err != nil {
		return err
	}
	if r.folder, r.removeFolder, err = client.MakeTemporaryFolder(folder, ".penstock-move-*"); err != nil {
		return err
	}
	defer r.removeFolder()

	newKey := os.Getenv(keyVariable) // for a folder that has none
	if err := r.readKey(); err != nil {
		return err
	}
	if _, err := os.Stat(broker.KeyFile(folder)); err == nil && r.settings.values["secrets.key.file"] == "" {
		newKey = ""
		if err := r.useKeyFile(broker.KeyFile(folder)); err != nil {
			return err
		}
	}

	lease, err := r.acquire(ctx, r.check)
	if err != nil {
		return err
	}
	if err := r.downloadTo(ctx, lease, folder, newKey); err != nil {
		lease.Release()
		return err
	}
	switch err := lease.Erase(ctx); {
	case errors.Is(err, broker.ErrTakenOver):
		return errors.Join(fmt.Errorf("nothing was moved: %w", err), emptyDataDir(folder))
	case err != nil:
		return fmt.Errorf("the data directory is now %s, but %s could not be emptied, so do that yourself: %w",
			folder, r.store.URL(), err)
	}
	r.notef("The data directory is now %s, and %s is empty.", folder, r.store.URL())
	r.noteKeptVersions()
	return nil
}

// downloadTo downloads the data directory into the temporary folder, and moves it from there. Unless key is empty, the
// folder gets that as its own.
func (r *remoteState) downloadTo(ctx context.Context, lease *broker.Lease, folder, key string) error {
	if !lease.HasState() {
		return exit.Errorf(exit.NotFound, "the data directory %s does not exist", r.store.URL())
	}
	if err := broker.Download(ctx, lease, r.folder); err != nil {
		return err
	}

	if key != "" {
		if err := os.MkdirAll(filepath.Dir(broker.KeyFile(folder)), 0o700); err != nil {
			return err
		}
		if err := disk.WriteAtomic(disk.OS{}, broker.KeyFile(folder), []byte(key)); err != nil {
			return err
		}
	}
	for _, name := range []string{"log", "meta"} {
		if err := os.Rename(filepath.Join(r.folder, name), filepath.Join(folder, name)); err != nil {
			return err
		}
	}
	return disk.OS{}.SyncDir(folder)
}
