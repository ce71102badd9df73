package odradek

import (
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"syscall"
)

const partialPattern = "*.partial"

// bundled is set by a file that tools/release/go.ts generates for each supported platform.
var bundled struct {
	gzip      string
	sha256    string
	sizeBytes int64
	loader    string // glibc's dynamic loader, which musl systems lack
}

// Extraction happens once per process, so that parallel tests do not repeat the work.
var bundledExecutable = sync.OnceValues(func() (string, error) {
	if _, err := os.Stat(bundled.loader); err != nil {
		return "", fmt.Errorf("this module has no executable for %s/%s, or glibc is missing; "+
			"install Odradek's npm package and set ODRADEK to its odradek command", runtime.GOOS, runtime.GOARCH)
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	path := filepath.Join(cache, "odradek", "executables", bundled.sha256, "odradek")
	if isComplete(path) {
		return path, nil
	}
	// A process that finishes first deletes this one's partial file.
	if err := extract(path); err != nil && !isComplete(path) {
		return "", fmt.Errorf("cannot extract the executable; set XDG_CACHE_HOME to another directory: %w", err)
	}
	return path, nil
})

func findExecutable() (string, error) {
	if path := os.Getenv("ODRADEK"); path != "" {
		return path, nil
	}
	return bundledExecutable()
}

// extract renames the executable into place, so that concurrent processes never run an incomplete file.
func extract(path string) error {
	directory := filepath.Dir(path)
	if err := os.MkdirAll(directory, 0o700); err != nil {
		return err
	}
	partial, err := writePartial(directory)
	defer os.Remove(partial)
	if err != nil {
		return err
	}
	if err := os.Rename(partial, path); err != nil {
		return err
	}
	// A runner that was killed during extraction leaves its file behind.
	leftovers, err := filepath.Glob(filepath.Join(directory, partialPattern))
	for _, leftover := range leftovers {
		err = errors.Join(err, os.Remove(leftover))
	}
	return err
}

func writePartial(directory string) (string, error) {
	content, err := gzip.NewReader(strings.NewReader(bundled.gzip))
	if err != nil {
		return "", err
	}
	// A concurrent fork would inherit the open file, and running it would then fail with ETXTBSY.
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	file, err := os.CreateTemp(directory, partialPattern)
	if err != nil {
		return "", err
	}
	_, err = io.Copy(file, content)
	return file.Name(), errors.Join(err, file.Chmod(0o700), file.Sync(), file.Close())
}

// isComplete also detects a file that was truncated, for example while a CI cache was restored.
func isComplete(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Size() == bundled.sizeBytes && info.Mode()&0o100 != 0
}
